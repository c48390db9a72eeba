# Part of solovip-postgresql: makes this node a standby of the primary. It changes data only where facts show that no confirmed row is lost.

needs_copy() { fail "$1: $me copy"; }
has_own_rows() { needs_copy "it may have rows that the primary lacks. Save them, then"; }

# take_turns keeps rejoin and copy from working at the same time.
take_turns() {
	exec 9>"/run/solovip-postgresql-$cluster.lock"
	flock 9
}

# identify_primary sets their_system, their_timeline and their_end.
identify_primary() {
	said=$(ask_replication IDENTIFY_SYSTEM) || return 1
	IFS='|' read -r their_system their_timeline their_end _ <<-SAID
		$said
	SAID
}

# timelines ASK prints the rows that promote has left.
timelines() {
	"$1" <<-'SQL'
		select to_regclass('public.solovip_timelines') is not null as promoted \gset
		\if :promoted
		select timeline, name from public.solovip_timelines;
		\endif
	SQL
}

# compare sets diverged: whether this server has replayed WAL that is not in the primary's history. Both servers go on meanwhile, and
# the order of the questions makes that look like lag, never like divergence.
compare() {
	said=$(sql -d 'dbname=postgres replication=database' -c 'select pg_last_wal_replay_lsn() where pg_is_in_recovery()' -c IDENTIFY_SYSTEM | tr '\n' '|')
	IFS='|' read -r own_end _ own_timeline _ <<-SAID
		$said
	SAID
	case $own_end in */*) ;; *) fail "the server is no standby, or does not say where its WAL ends" ;; esac
	{ ours=$(timelines sql) && theirs=$(timelines ask_primary) && identify_primary; } || fail "the timelines cannot be compared"
	[ -z "$(printf '%s\n' "$ours" "$theirs" | sort -u | cut -d'|' -f1 | uniq -d)" ] || has_own_rows
	if [ "$own_timeline" -lt "$their_timeline" ]; then
		history=$(ask_replication "TIMELINE_HISTORY $their_timeline")
		fork=$(echo "${history#*|}" | awk -v own="$own_timeline" '$1 == own { print $2 }')
		[ -n "$fork" ] || has_own_rows
		diverged=$(sql -c "select '$own_end'::pg_lsn > '$fork'")
	else
		diverged=f
		ahead=$(sql -c "select $own_timeline > $their_timeline or '$own_end'::pg_lsn > '$their_end'")
		[ "$ahead" = f ] || has_own_rows
	fi
}

# follow_from_the_start DIRECTORY: a copy of the primary's files answers only after it has streamed some WAL.
follow_from_the_start() {
	echo "primary_conninfo = '$(conninfo)'" | as_postgres tee -a "$1/postgresql.auto.conf" >/dev/null
}

# rewind discards what this node has written after the fork. None of that was confirmed, if it was a primary whose commits waited.
rewind() {
	names=$(sql -c 'show synchronous_standby_names')
	[ "$names" = "$(paired "$peer")" ] || [ "$names" = "$(leaving "$peer")" ] || has_own_rows
	[ "$(ask_primary -c 'select timeline_id from pg_control_checkpoint()')" = "$their_timeline" ] ||
		fail "the rewind waits for the primary's first checkpoint"
	systemctl stop "$unit"
	as_postgres touch "$rewinding"
	sync "${rewinding%/*}"
	if ! said=$(as_postgres "$bin/pg_rewind" --progress --no-ensure-shutdown -D "$data" --source-server="$(primary) dbname=postgres" 2>&1); then
		echo "$said" | tail -n 3 >&2
		case $said in *'need to copy'*) ;; *) rm "$rewinding" ;; esac # it says so before its first change
		needs_copy "pg_rewind has failed. If that stays"
	fi
	follow_from_the_start "$data"
	rm "$rewinding"
	echo "the data are rewound to $fork"
	systemctl start "$unit"
	within 300 answers || fail "the server is still recovering from its rewind"
}

is_paired() {
	is "exists (select from pg_stat_wal_receiver where status = 'streaming')" &&
		[ "$(ask_primary -c 'show synchronous_standby_names')" = "$(paired "$self")" ]
}
settled() { is_paired || { is 'pg_is_wal_replay_paused()' && outgrown; }; }

rejoin() {
	[ "$SOLOVIP_HOLDER" = "$peer" ] || fail "the other node is no longer $peer: run $me set-up on both nodes"
	take_turns
	[ ! -e "$rewinding" ] || needs_copy "pg_rewind has not finished"
	locate
	identify_primary || fail "no primary answers at $peer_address, port $port: the log of solovip says why"
	[ "$(control 'Database system identifier')" = "$their_system" ] || needs_copy "its data are no copy of the primary's"
	if ! { runs && within 50 answers; }; then
		! takes_connections || fail "the server refuses the local login of postgres"
		needs_copy "the server does not answer, and its log says why. If that stays"
	fi
	compare
	[ "$diverged" = f ] || rewind
	sql -c "alter system set primary_conninfo = '$(conninfo)'" -c "alter system set synchronous_standby_names = '$(joining "$peer")'" \
		-c 'select pg_reload_conf()' >/dev/null
	has_its_name || systemctl restart "$unit"
	within 150 settled || true
	if outgrown; then
		systemctl restart "$unit"
		within 150 is_paired || true
	fi
	is_paired && return 0
	is "exists (select from pg_stat_wal_receiver where status = 'streaming')" ||
		needs_copy "the server gets no WAL, and its log says why. If the WAL is gone"
	fail "the server follows, and the primary does not count on it yet"
}

# copy_from_primary replaces the data. It can be repeated after an interruption.
copy_from_primary() {
	PGCONNECT_TIMEOUT=60 # a busy primary is slow to let a connection in
	data=$(readlink -m "$(setting data_directory)")
	now=$(date +%Y%m%d-%H%M%S)
	old=$data.before-$now new=$data.solovip-copy
	! mountpoint -q "$data" || fail "$data is a mount point, so it cannot be kept under another name: put the data into a directory below it"
	rm -rf "$new"
	install -d -o postgres -g postgres -m 700 "$new"
	wal=
	if [ -L "$data/pg_wal" ]; then
		wal=$(readlink -m "$data/pg_wal").since-$now
		install -d -o postgres -g postgres -m 700 "$wal"
		echo "the WAL goes to $wal"
	fi
	if ! as_postgres "$bin/pg_basebackup" -D "$new" ${wal:+"--waldir=$wal"} -d "$(primary)" --checkpoint=fast -w; then
		rm -rf "$new"
		fail "the data are unchanged. If a tablespace's directory is in the way: solovip guard pause $guard; systemctl stop $unit; move it away, and run this again"
	fi
	follow_from_the_start "$new"
	as_postgres touch "$new/standby.signal"
	pause || true
	take_turns
	systemctl stop "$unit"
	within 100 primary_is_alone || fail "the data are unchanged: the primary still counts on them. Run this again"
	[ ! -e "$data" ] || { mv -T "$data" "$old" && echo "the former data stay in $old until you remove them"; }
	mv -T "$new" "$data"
	rm -f "$rewinding"
	systemctl start "$unit"
}
primary_is_alone() { [ "$(ask_primary -c "select current_setting('synchronous_standby_names') = ''")" = t ]; }

copy() {
	locate
	identify_primary || fail "nothing was changed: no primary answers at $peer_address"
	confirm "Replace the data in $data by a copy of those on $peer? The old directory is kept." "$@"
	copy_from_primary
	echo "this node follows $peer; solovip status says when it could take over"
}
