#!/bin/sh
# Succeeds while BIRD has its session with the router.
/usr/sbin/birdc -r show protocols uplink | grep -q Established
