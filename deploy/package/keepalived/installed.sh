#!/bin/sh
# After the files of the package are in place. The arguments are as for ../installed.sh.
set -e
case "$1" in
configure) upgrade=$2 ;;
[0-9]*) if [ "$1" -gt 1 ]; then upgrade=yes; fi ;;
*) exit 0 ;;
esac
unit=/etc/systemd/system/keepalived.service
if [ -f $unit ] && [ ! -L $unit ] && [ ! -e $unit.d/00-stand-in.conf ]; then # the drop-in would replace the flags in it
    mkdir -p $unit.d
    ln -s /dev/null $unit.d/00-stand-in.conf
    echo "solovip-keepalived: $unit is a local unit file, so its settings are kept. To use solovip's settings instead, run: rm $unit.d/00-stand-in.conf"
fi
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload

main=$(systemctl show --value -p MainPID keepalived.service)
case $(readlink "/proc/$main/exe" || true) in
*/solovip*) exit 0 ;; # ../installed.sh upgrades a running node
esac
if [ "$main" != 0 ] || { [ -z "$upgrade" ] && systemctl --quiet is-enabled keepalived.service; }; then
    systemctl restart keepalived.service || echo "solovip-keepalived: keepalived.service failed to start. For details, run 'keepalived -t' and 'journalctl -u keepalived'" >&2
elif [ -z "$upgrade" ]; then
    echo "solovip-keepalived: nothing has been started yet. To start the service, run: systemctl enable --now keepalived"
fi
