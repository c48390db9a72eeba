#!/bin/sh
# Succeeds if the Redis on this host can write to its disk and, as a replica, is connected to its master.
set -eu
REDISCLI_AUTH=$(cat /etc/solovip/redis.password)
export REDISCLI_AUTH

said=$(timeout 2 redis-cli info persistence replication)
case $said in
*aof_last_write_status:err* | *rdb_last_bgsave_status:err*) exit 1 ;;
*role:master* | *master_link_status:up*) ;;
*) exit 1 ;;
esac
