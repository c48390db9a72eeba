#!/bin/sh
# Before the files of the package are removed. The unit stays enabled: removed.sh starts the real keepalived.
set -e
case "$1" in
remove | 0) ;;
*) exit 0 ;;
esac
[ -d /run/systemd/system ] || exit 0
systemctl stop keepalived.service
