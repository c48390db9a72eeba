#!/bin/sh
# Before dpkg unpacks the files of the package. From now on keepalived's own program is keepalived.distrib, also after its updates.
set -e
case "$1" in
install | upgrade) ;;
*) exit 0 ;;
esac
if [ "$1" = upgrade ] && [ "$(dpkg-divert --listpackage /usr/sbin/keepalived)" != solovip-keepalived ] && [ -d /run/systemd/system ]; then
    # Release 0.3.0 took the place of keepalived's package. That comes back now, and its script would restart the unit, which moves
    # the addresses. installed.sh runs after that script, and removes this file.
    mkdir -p /run/systemd/system/keepalived.service.d
    printf '[Unit]\nRefuseManualStart=yes\nRefuseManualStop=yes\n' >/run/systemd/system/keepalived.service.d/solovip-upgrade.conf
    echo "solovip-keepalived: the keepalived package will be reinstalled alongside this one. Its attempt to restart keepalived.service will be refused, so that no VIP moves."
fi
dpkg-divert --package solovip-keepalived --rename --divert /usr/sbin/keepalived.distrib --add /usr/sbin/keepalived
