# Part of solovip-postgresql: makes a node of a joined cluster one of the pair. It can be repeated.

members=/etc/solovip/cluster.conf
main_file=/etc/solovip/solovip.conf
own_file=/etc/solovip/postgresql-$cluster.conf

has_address() { [ -n "$(ip -o address show to "$1")" ]; }

# find_the_nodes sets self, own_address, peer and peer_address.
find_the_nodes() {
	[ -e "$members" ] || fail "$members is missing: first make the cluster, by solovip init and solovip join"
	listed=$(awk '$1 == "node" && $2 ~ /^[[:alnum:]_.-]+$/ && length($2) < 56 && $3 ~ /^[[:xdigit:].:]+$/ { print $2, $3 }' "$members")
	# shellcheck disable=SC2086 # names and addresses, without blanks
	set -- $listed
	[ $# = 4 ] || fail "$members has to have two lines of the form: node NAME ADDRESS"
	has_address "$2" || set -- "$3" "$4" "$1" "$2"
	has_address "$2" || fail "this host has the address of neither node in $members"
	self=$1 own_address=$2 peer=$3 peer_address=$4
}

# make_passfile prints the password file. Both nodes derive the password from the mesh key, so nobody has to type or copy it.
make_passfile() {
	[ ! -e "$passfile" ] || { as_postgres cat "$passfile" && return; }
	key=$(awk '$1 == "key_file" { gsub(/"/, "", $2); print $2 }' "$members")
	[ -s "$key" ] || fail "the password comes from the mesh key, and $members names no key_file"
	printf '*:*:*:solovip:%.64s\n' "$({ echo "postgresql $cluster" && cat "$key"; } | sha256sum)"
}

# draft FILE writes its input as the next version of a file, and shows the difference.
draft() {
	mkdir -p "$drafts${1%/*}"
	cat >"$drafts$1"
	diff -uN --label "$1" --label "$1" "$1" "$drafts$1" | sed 1d || true
}

# extended FILE LINE prints the file, and the line if the file lacks it.
extended() {
	awk 1 "$1"
	grep -qxF "$2" "$1" || echo "$2"
}

# adopt FILE puts the draft in its place. A file keeps its owner and rights.
adopt() {
	! cmp -s "$drafts$1" "$1" || return 0
	target=$(readlink -m "$1")
	install -D -m 644 "$drafts$1" "$target.solovip-new"
	[ ! -e "$target" ] || { chown --reference="$target" "$target.solovip-new" && chmod --reference="$target" "$target.solovip-new"; }
	sync "$target.solovip-new"
	mv "$target.solovip-new" "$target"
}

draft_all() {
	interface=$({ ip -o address show to "$vip" && ip -o address show to "$own_address"; } | awk 'NR == 1 { print $2 }')
	case $peer_address in *:*) bits=128 ;; *) bits=32 ;; esac
	echo "$self $peer $peer_address" | draft "$nodes"
	sed "s|@CLUSTER@|$cluster|" "$parts/postgresql.conf" | draft "$conf/conf.d/solovip.conf"
	extended "$hba" "host replication,postgres solovip $peer_address/$bits scram-sha-256" | draft "$hba"
	draft "$drop_in" <"$parts/standby.conf"
	if [ -e "$own_file" ]; then
		grep -qF "$vip" "$own_file" || fail "$own_file has another VIP than $vip: name that one, or edit the file"
	else
		sed "s|@CLUSTER@|$cluster|; s|@VIP@|$vip|; s|@INTERFACE@|$interface|; s|@PRIORITY@|$priority|" "$parts/solovip.conf" | draft "$own_file"
	fi
	extended "$main_file" "include $own_file" | draft "$main_file"
}

# is_unused succeeds for a server as the package has made it.
is_unused() {
	is "(select count(*) from pg_database) = 3 and not exists (select from pg_class where oid >= 16384) and not pg_is_in_recovery()"
}

# plan_standby sets plan to copy or keep, or refuses.
plan_standby() {
	plan=keep
	if ! passfile=$drafts/passfile identify_primary; then
		# A standby of the released sample comes first, and rejoin compares its data later.
		if [ -e /etc/solovip/scripts/postgresql ] && is 'pg_is_in_recovery()'; then return 0; fi
		fail "nothing was changed: no primary lets this node in at $peer_address, port $port. Run set-up on $peer first. If you have, copy $passfile from there"
	fi
	if [ -z "$(ls -A "$data" 2>/dev/null)" ] || is_unused; then
		plan=copy
	elif [ "$(control 'Database system identifier')" != "$their_system" ] || [ ! -e "$data/standby.signal" ]; then
		fail "nothing was changed: $data has data of its own, or its server does not run. If nobody needs them, stop $unit, move that directory away, and run this again"
	fi
}

# make_user sends the server only a hash of the password, by a pipe. Without a terminal psql reads it from its input.
make_user() {
	sql -c 'set synchronous_commit = local' -f - <<-'SQL'
		select 'create user solovip replication' where not exists (select from pg_roles where rolname = 'solovip') \gexec
		grant execute on function pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
			pg_read_binary_file(text, bigint, bigint, boolean) to solovip;
	SQL
	sed 's/.*://; p' "$passfile" | as_postgres setsid -w "$bin/psql" -Xqw -h "$socket" -p "$port" \
		-c "set synchronous_commit = local; set password_encryption = 'scram-sha-256'" -c '\password solovip' 2>/dev/null ||
		fail "the password of the user solovip cannot be set: the server's log says why"
	sql -c "$make_timelines" -c "$unfollow"
}

needs_restart() {
	[ "$plan" != copy ] || return 1
	! is "current_setting('listen_addresses') = '*' and current_setting('wal_log_hints')::bool" || { [ "$plan" = keep ] && ! has_its_name; }
}

set_up() {
	case $#:${1-}:${3-} in
	2:primary: | 3:primary:--yes) priority=150 ;;
	2:standby: | 3:standby:--yes) priority=100 ;;
	*) usage >&2 && exit 2 ;;
	esac
	vip=$2 drop_in=/etc/systemd/system/$unit.service.d/standby.conf
	{ echo "$vip" | grep -qxE '[[:xdigit:].:]+/[0-9]+' && ip -o address show to "$vip" >/dev/null 2>&1; } ||
		fail "$vip is no address with a prefix length, such as 10.0.0.3/24"
	find_the_nodes
	case ${vip%/*} in "$own_address" | "$peer_address") fail "$vip is the address of a node: the VIP has to be a free one" ;; esac
	locate
	hba=$(setting hba_file)
	drafts=$(mktemp -d /run/solovip-postgresql.XXXXXX)
	trap 'rm -rf "$drafts"' EXIT
	(umask 077 && make_passfile >"$drafts/passfile")

	if [ "$1" = standby ]; then
		plan_standby
	else
		plan=primary
		is 'not pg_is_in_recovery()' ||
			fail "nothing was changed: this server does not run as a primary. If set-up had ended here before: systemctl enable --now solovip; solovip status"
	fi
	draft_all
	echo
	case $plan in
	primary) echo "The server gets the user solovip, and the table solovip_timelines in the database postgres." ;;
	copy) echo "$data is replaced by a copy of the data on $peer. The old directory is kept." ;;
	esac
	if needs_restart 2>/dev/null; then echo "The server is restarted."; fi
	confirm "Make these changes, and start or reload solovip?" "${3-}"

	[ -e "$own_file" ] || adopt "$own_file"
	grep -qxF "include $own_file" "$main_file" || echo "include $own_file" >"$drafts/both.conf"
	echo "include $main_file" >>"$drafts/both.conf"
	solovip config check "$drafts/both.conf" >"$drafts/findings" 2>&1 ||
		{ cat "$drafts/findings" && fail "only $own_file was written: correct these errors, and run this again"; }
	install -o postgres -g postgres -m 600 "$drafts/passfile" "$passfile"
	(umask 022 && : >>"$name_file") # each process of the server would log that it is missing
	for file in "$nodes" "$conf/conf.d/solovip.conf" "$hba"; do adopt "$file"; done
	[ "$(setting wal_log_hints) $(setting listen_addresses)" = 'on *' ] ||
		fail "$conf/conf.d/solovip.conf does not count: remove wal_log_hints and listen_addresses from postgresql.auto.conf, check include_dir, and run this again"
	if [ "$plan" = primary ]; then
		make_user
		systemctl reload "$unit"
	fi
	if [ "$plan" != primary ] || [ -e "$drop_in" ]; then adopt "$drop_in" && systemctl daemon-reload; fi
	case $plan in
	primary) ! needs_restart || (restart) ;;
	copy) (copy_from_primary) ;;
	keep) ! needs_restart || (pause || true && systemctl restart "$unit") ;;
	esac
	adopt "$drop_in" # only now on a new primary, which would else return from an interruption as a standby
	adopt "$main_file"
	systemctl daemon-reload
	systemctl --quiet enable solovip
	if grep -q 'when this one joined' "$members"; then systemctl --quiet enable --now solovip-renew.timer; fi # join does that only if it starts the node
	systemctl reload-or-restart solovip
	if [ "$plan" = primary ]; then echo "Next, on $peer: $me set-up standby $vip"; fi
	echo "solovip status says OK when the standby could take over."
}
