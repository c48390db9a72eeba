#!/bin/sh
# Before dpkg unpacks the files of the package. From now on keepalived's own program is keepalived.distrib, also after its updates.
set -e
case "$1" in
install | upgrade) ;;
*) exit 0 ;;
esac
dpkg-divert --package solovip-keepalived --rename --divert /usr/sbin/keepalived.distrib --add /usr/sbin/keepalived
