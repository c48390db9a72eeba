# Part of solovip-postgresql: keeps the one rule, on the holder. While solovip may promote the other node, each commit waits for that node.

# synchronous_standby_names of a primary says how it stands with a node. Commits wait for that node in all three. With the empty value
# the primary is alone.
paired() { echo "\"solovip/$1\""; }                       # the node has each confirmed commit, and may rejoin
leaving() { echo "\"solovip/$1\", \"solovip: leaving\""; } # the same, but it is about to be recorded as out
joining() { echo "\"solovip/$1\", \"solovip: joining\""; } # it may lack confirmed commits

# stand sets synchronous_standby_names, and waits until new sessions have it.
stand() {
	sql -c "alter system set synchronous_standby_names = '$1'" -c 'select pg_reload_conf()' >/dev/null &&
		within 50 is "current_setting('synchronous_standby_names') = '$1'"
}

# Parts of queries. PostgreSQL lets any replica with the standby's name confirm commits, in upper or lower case.
named() { echo "from pg_stat_replication where lower(application_name) = lower('solovip/$peer')"; }
genuine() { echo "(client_addr is not distinct from '$peer_address' and usename = 'solovip')"; }
standby() { echo "$(named) and $(genuine) and state = 'streaming' and flush_lsn <= sent_lsn"; }

# breach says why a commit could be confirmed without the standby; null: it could not.
breach() {
	echo "case when exists (select $(named) and not $(genuine)) then 'impostor'
		when current_setting('synchronous_commit') in ('off', 'local') then 'asynchronous' end"
}

# caught_up waits until the standby has replayed all that is written now. It gives up at once if the standby is gone.
caught_up() {
	end=$(sql -c 'select pg_current_wal_lsn()') &&
		within 20 is "not exists (select $(standby) and replay_lsn < '$end')" &&
		is "exists (select $(standby) and replay_lsn >= '$end') and $(breach) is null"
}

# Commits begin to wait when the checkpointer has read the setting, which a checkpoint shows. The one before it keeps that one short.
take_along() {
	caught_up && sql -c checkpoint && stand "$(joining "$peer")" && sql -c checkpoint && caught_up || return 1
	out=no
	stand "$(paired "$peer")" && echo "commits wait for $peer"
}

# round asks the server, and takes one step. It remembers only whether solovip has recorded the other node as out, which then rejoins
# only after it has seen the primary paired.
round() {
	said=$(sql -c "select exists (select $(standby)), $(breach), current_setting('synchronous_standby_names') where not pg_is_in_recovery()")
	[ -n "$said" ] || return 0 # an error is no answer, and a server that was restarted is no primary
	streams=${said%%|*} said=${said#*|}
	broken=${said%%|*} names=${said#*|}
	if [ "$names" = "$(paired "$peer")" ]; then
		out=no
		[ "$streams$broken" != t ] || return 0
	fi
	if [ "$out" = no ]; then
		case $broken:$names in
		":$(paired "$peer")" | ":$(leaving "$peer")") next=$(leaving "$peer") ;;
		*) next=$(joining "$peer") ;;
		esac
		{ [ "$names" = "$next" ] || stand "$next"; } && solovip guard exclude "$guard" || return 0
		out=yes
	fi
	if [ "$streams$broken" = t ] && take_along; then return 0; fi
	if [ "$out" = yes ] && ! is "current_setting('synchronous_standby_names') = ''"; then
		# pg_rewind on the other node needs a checkpoint after a promotion.
		stand '' && echo "commits do not wait: $peer is out" && sql -c checkpoint
	fi
}

pair() {
	out=no
	while :; do
		round || true
		sleep 0.5
	done
}
