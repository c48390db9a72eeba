# Part of solovip-postgresql: tells solovip the role of the server, and promotes it.

# warn TEXT REMEDY makes the status DEGRADED. solovip leaves the server alone.
warn() { printf 'solovip-warning: %s\nsolovip-remedy: %s\n' "$1" "$2"; }

# With less than this a disk counts as full. It seldom reaches zero: PostgreSQL removes a new WAL file, of 16 MiB, that does not fit.
least_kib=16384
least_inodes=16

# full_disk names the first file system of the data without room; empty: there is none, or df hangs. Root's reserved blocks are no room.
# A total of 0 means no limit, as for the inodes of btrfs.
full_disk() {
	runs || data=$(patience=1 setting data_directory) || return 0 # the full disk may have stopped the server
	timeout --foreground 0.5 df -k --output=size,avail,itotal,iavail,target "$data" "$data/base" "$data/pg_wal" "$data"/pg_tblspc/* |
		awk -v kib=$least_kib -v inodes=$least_inodes '
			$3 + 0 > 0 && $4 < inodes { trouble = "is out of inodes" }
			$1 + 0 > 0 && $2 < kib { trouble = "is full" }
			trouble {
				print "the data disk", substr($0, index($0, "/")), trouble
				exit
			}'
}

# A full disk is only a warning: a restart makes no room, and the other node has as much data. The commit in role does not notice it,
# because a WAL file has its blocks in advance.
warn_of_full_disk() {
	full=$(full_disk 2>/dev/null)
	[ -z "$full" ] || warn "$full, so PostgreSQL may fail to write" "make room on it, or enlarge it; never delete files in pg_wal"
}

# role fails only for a server that does not answer, or for a primary that cannot commit while the standby could take over.
role() {
	warn_of_full_disk # the status shows only the first warning, and this one may be the cause of the others
	result=0
	said=$(patience=4 PGCONNECT_TIMEOUT=0 PGOPTIONS=$unlimited sql -c "select pg_is_in_recovery(), current_setting('synchronous_standby_names') = '$(paired "$peer")',
		case when pg_is_in_recovery() then case when pg_is_wal_replay_paused() then 'paused' end
		when current_setting('default_transaction_read_only')::bool then 'read-only'
		when exists (select $(standby) and replay_lag > '30 s') then 'behind' else $(breach) end" \
		-c "set synchronous_commit = local; select pg_logical_emit_message(true, 'solovip', '') where not pg_is_in_recovery()") || result=$?
	case $result:$said in
	2:) role_without_login ;;
	*:t\|*) echo standby ;;
	0:f\|*) echo primary ;;
	*:f\|f\|*) echo primary && warn "the primary does not commit, and there is no standby to take over" "see to its disk, and read its log" ;;
	*:f\|t\|*) fail "the primary does not commit" ;;
	*) fail "the server does not answer" ;;
	esac
	case $said in
	*paused*) warn "the standby's replay is paused, so a failover would be slow" "in psql: select pg_wal_replay_resume()" ;;
	*read-only*) warn "default_transaction_read_only is on, so clients cannot write" "set it to off, then: systemctl reload $unit" ;;
	*behind*) warn "the standby's replay is more than 30 s behind, so a failover would be slow" "on $peer, see to long queries, the disk and recovery_min_apply_delay" ;;
	*impostor*) warn "another replica has the name solovip/$peer, so $peer stays out" "give that replica another application_name or cluster_name" ;;
	*asynchronous*) warn "synchronous_commit is off or local, so $peer stays out" "set synchronous_commit = on, then: systemctl reload $unit" ;;
	esac
}

# A server that refuses a login is alive, and may be serving its clients.
role_without_login() {
	takes_connections || fail "the server takes no connections"
	case $(control 'Database cluster state') in
	'in production') echo primary ;;
	'in archive recovery') echo standby ;;
	*) fail "the server takes no connections" ;;
	esac
	warn "the server refuses the local login of postgres, so no failover would work" "free a connection, or begin pg_hba.conf with: local all postgres peer"
}

# Two nodes that are promoted without knowing of each other choose the same timeline. Neither replication nor pg_rewind notices that they
# differ. So each promotion leaves a row with a random name for its timeline.
make_timelines='set synchronous_commit = local; set client_min_messages = warning;
	create table if not exists public.solovip_timelines (timeline text, name uuid default gen_random_uuid());
	grant select on public.solovip_timelines to public'

# A former primary follows nobody until rejoin has compared the data: the WAL of another history would overwrite its own.
unfollow="alter system set primary_conninfo = ''"

promote() {
	sql -c "alter system set synchronous_standby_names = '$(joining "$peer")'" -c 'select pg_reload_conf()' -c "$unfollow" \
		-c 'select pg_promote(true, 86400)' -c "$make_timelines" \
		-c 'insert into public.solovip_timelines values (left(pg_walfile_name(pg_current_wal_lsn()), 8))' >/dev/null
}
