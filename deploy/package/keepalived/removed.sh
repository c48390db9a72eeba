#!/bin/sh
# After the files of the package are removed: the way back. dpkg also calls it when it undoes something, and at an upgrade.
set -e
case "$1" in
remove | abort-install)
    dpkg-divert --package solovip-keepalived --rename --divert /usr/sbin/keepalived.distrib --remove /usr/sbin/keepalived
    ;;
0) ;; # rpm.spec has put the program back
*) exit 0 ;;
esac
mask=/etc/systemd/system/keepalived.service.d/00-stand-in.conf
[ ! -L $mask ] || rm $mask
[ "$1" != abort-install ] && [ -d /run/systemd/system ] || exit 0
systemctl daemon-reload

if ! /usr/bin/solovip may-keepalived-start; then
    exit 0 # it has said why
elif systemctl --quiet is-enabled keepalived.service; then
    systemctl start keepalived.service || echo "solovip-keepalived: keepalived failed to start. For details, run: journalctl -u keepalived" >&2
else
    # A node that has left its cluster with `solovip leave` gets here, while the other nodes still hold the VIPs.
    echo "solovip-keepalived: the real keepalived has been restored, but is disabled. If this host was in a solovip cluster, do not start keepalived until solovip is stopped and disabled on all nodes, or two nodes will hold the same VIP."
    echo "solovip-keepalived: to go back to keepalived, follow \"The way back\" in /usr/share/doc/solovip/docs/tasks/migrating.md."
fi
