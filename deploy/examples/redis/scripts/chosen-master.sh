#!/bin/sh
# chosen-master.sh NAME ADDRESS SENTINEL...
#
# Succeeds if the Redis on this host is a master, and most of the Sentinels say that the master NAME is at ADDRESS.
#
# This host alone cannot tell. A master that was replaced while it was off or cut off still calls itself the master, and
# so does the Sentinel beside it.
set -eu
name=$1 address=$2
shift 2
majority=$(($# / 2 + 1))
REDISCLI_AUTH=$(cat /etc/solovip/redis.password)
export REDISCLI_AUTH

[ "$(timeout 2 redis-cli role | head -n 1)" = master ]

# All are asked at once, and grep ends at the majority, so a Sentinel that is off delays nothing.
votes=$(
    for sentinel; do
        timeout 1 redis-cli -h "$sentinel" -p 26379 sentinel get-master-addr-by-name "$name" 2>/dev/null &
    done | grep -Fxc -m "$majority" "$address"
)
[ "$votes" -ge "$majority" ]
