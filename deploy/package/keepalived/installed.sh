#!/bin/sh
# After the files of the package are in place. The arguments are as for ../installed.sh, which does the upgrade of a running node.
set -e
case "$1" in
configure | 1) ;;
*) exit 0 ;;
esac
# Debian 12 has the unit in /lib, which is the same directory. dpkg does not know that, and removes this one with keepalived's.
[ -e /usr/lib/systemd/system/keepalived.service ] || cp /usr/share/solovip/keepalived.service /usr/lib/systemd/system/
if command -v deb-systemd-helper >/dev/null; then
    deb-systemd-helper unmask keepalived.service >/dev/null || true # only if the removal of keepalived has masked it
fi
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload

main=$(systemctl show --value -p MainPID keepalived.service)
case $(readlink "/proc/$main/exe" || true) in
*/solovip*) ;; # this is an upgrade
*)
    if [ "$main" != 0 ] || systemctl --quiet is-enabled keepalived.service; then
        systemctl restart keepalived.service || echo "solovip-keepalived: it does not start: keepalived -t; journalctl -u keepalived" >&2
    else
        echo "solovip-keepalived: nothing runs yet. To start it: systemctl enable --now keepalived"
    fi
    ;;
esac
