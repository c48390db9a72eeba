#!/bin/sh
# After the files of the package are removed. dpkg calls it with "remove" and then, if asked to, with "purge"; rpm with 0,
# and on an upgrade with 1.
set -e
case "$1" in
remove | 0)
    rm -rf /run/solovip /var/lib/systemd/timers/stamp-solovip-renew.timer
    [ -d /run/systemd/system ] || exit 0
    systemctl daemon-reload
    if [ "$(systemctl is-enabled keepalived.service 2>/dev/null)" = disabled ]; then
        echo "solovip: keepalived is installed, but disabled. To go back to it, run: systemctl enable --now keepalived"
    fi
    ;;
purge)
    rm -rf /var/lib/solovip /etc/solovip # with the keys, certificates and tokens of this host
    groupdel solovip 2>/dev/null || true
    ;;
esac
