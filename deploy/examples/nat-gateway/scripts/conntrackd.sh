#!/bin/sh
# Connects solovip and conntrackd.
#
#   primary   gives the kernel the other node's connections
#   backup    lets the kernel forget them, and asks the other node for its own
#   status    succeeds from the end of primary until backup
#   synced    succeeds if this node knows the connections
PATH=/usr/sbin:/usr/bin:/sbin:/bin
holds=/run/conntrackd.holds
progress=/run/conntrackd.progress

# A gateway that has lost its connections is better than none, so a failure, or 10 s without an answer, is only logged.
tell() {
    for option; do
        timeout 10 conntrackd "$option" >/dev/null && continue
        logger -t conntrackd.sh "conntrackd $option has failed: connections may be lost"
        return 0
    done
}

# conntrackd does not say when a resync is complete. It counts as complete when the other node is heard, and the copy of its
# connections has stopped growing from one call to the next.
synced() {
    [ ! -e $holds ] || return 0
    statistics=$(conntrackd -s) || return 1
    run=$(date -r /run/conntrackd.ctl +%s%N) # each start of conntrackd makes the socket anew, and has an empty copy
    seen='' before=''
    [ ! -e $progress ] || read -r seen before <$progress
    [ "$seen $before" != "$run complete" ] || return 0

    heard=$(echo "$statistics" | awk '/Pckts recv/ { print $4 }')
    copied=$(echo "$statistics" | awk '/^cache external/ { getline; print $NF }')
    [ "$heard" -gt 0 ] || return 1
    if [ "$seen" != "$run" ]; then
        conntrackd -n && echo "$run -1" >$progress
    elif [ "$copied" -gt "$before" ]; then
        echo "$run $copied" >$progress
    else
        echo "$run complete" >$progress
    fi
    return 1
}

case $1 in
primary)
    # Commit the copy, empty the caches, read the kernel's table, and send it to the other node.
    tell -c -f -R -B
    touch $holds
    ;;
backup)
    rm -f $holds
    tell -t -n
    ;;
status)
    [ -e $holds ]
    ;;
synced)
    synced
    ;;
*)
    echo "usage: $0 primary|backup|status|synced" >&2
    exit 2
    ;;
esac
