# Prints a word for each thing that this host has. It changes nothing.
conf=/etc/solovip/solovip.conf
keepalived=/etc/keepalived/keepalived.conf

if grep -qs '^# Written by Ansible\.' $conf; then
    echo generated_conf
elif grep -qsvE "^\s*([#!].*|include cluster.conf|include $keepalived)?$" $conf; then
    echo own_conf
fi
if grep -qsE '^[^#!]*(vrrp_instance|virtual_server|include)' $keepalived; then
    echo keepalived_conf
fi
if [ -e /etc/solovip/cluster.conf ]; then
    echo cluster_conf
fi
