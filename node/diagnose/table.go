package diagnose

import (
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// This file has the texts of most problems that the status can show. It has no logic: rules in the other files choose a row and fill it in.
// Each Row lists the kind of problem, its severity, its text and its remedy. A row with the severity health.OK is only a warning.
//
// {member} is the member concerned, {claim} the resource group, and {about} the thing at fault. {1}, {2} and so on are details that the
// rule passes. {word 1} is a detail quoted for the shell, and {pattern 1} one for --grep.

// Phrases that several rows share.
const (
	watch         = "solovip status --watch: this problem should clear by itself within seconds"
	wait          = "solovip status --watch: this problem clears by itself when the wait is over"
	sameFiles     = "make the configurations the same, then: solovip reload --all"
	checkFile     = "solovip config check; correct the configuration, then: solovip reload"
	compareClocks = "timedatectl, here and on {about}; then synchronise both clocks with NTP"
	movesNothing  = "{1} {about} {2}, so its failure would not move any VIP ({3})"
	repairCheck   = "solovip config check, which shows the details; {4}"
	ifIntended    = "; if no move is wanted, add the check to the cluster block's advisory_checks; then: solovip reload --all"
	noLeases      = "there is no automatic failover until it is back"
	nobody        = "no node is known to hold the VIP"
	modeText      = "{member}'s configuration sets mode {1}, but the members have agreed on mode {2}"
	sameNames     = ", so the two configurations have different instances or groups"

	letVRRPPass = "compare virtual_router_id in the two configurations; " +
		"if it is the same, something drops VRRP (IP protocol 112) between {about} and {1}: nft list ruleset; " +
		"if the link carries no multicast, as in tunnels and clouds, list the other nodes in unicast_peer"
)

const (
	listeners      = "ss -tulpn sport = :{3}"
	restartService = "start or restart the service; to see what listens: " + listeners
	readServiceLog = "read the log of the service; if the service is healthy, correct the URL or its options in the guard"
	runCheck       = "run the health command of the guard by hand; then repair the service, or the command"
	nameTheSite    = "add the site's host name to the guard: health {1} virtualhost NAME"
	orHandOver     = "; to move the VIP to another node instead: solovip handover {claim}"
	vipFails       = "{5}requests from {4} to the VIP {1} fail ({2}). "
)

// The problems of health URLs. {1} is what was asked, {2} the error, and {3} the port. In the rows about a VIP, {4} is the node that has
// asked, and {5} is an opening clause that may be empty. In healthFollowsVIP, {4} is how much longer the holder keeps the VIP.
//
//nolint:gochecknoglobals // a table
var (
	healthFailsOnHolder = Row{
		health.CheckFails, health.Down,
		"the health check {1} of {about} fails on the holder ({2})", restartService,
	}
	healthFollowsVIP = Row{
		health.CheckFails, health.Down,
		"the health check {1} of {about} fails on whichever node holds the VIP ({2}). The service is probably overloaded",
		"reduce the load, or raise health_timeout if the check times out. " +
			"While clients are still served, the VIP stays for another {4}; to move it now: solovip handover {claim}",
	}
	healthFailsOnBackup = Row{
		health.Check, health.Degraded,
		"the health check {1} of {about} fails ({2})", restartService,
	}
	vipRefuses = Row{
		health.CheckFails, health.Down,
		vipFails + "The service probably does not listen on the VIP, or a firewall rejects the port",
		listeners + "; if the service listens on the VIP or on all addresses: nft list ruleset" + orHandOver,
	}
	vipUnanswered = Row{
		health.CheckFails, health.Down,
		vipFails + "A firewall probably blocks the port, or vrrp_strict or no_accept does",
		"solovip config check; nft list ruleset; then open port {3} to the clients and to {4}; " +
			"if that firewall is open, allow the VIP in the network's port security, or set garp_master_refresh" + orHandOver,
	}
	vipUnansweredByUDP = Row{
		health.CheckFails, health.Down,
		vipFails + "Either the service answers from the host's own address instead of the VIP, or a firewall blocks the port",
		listeners + "; if the service listens on 0.0.0.0 or [::], bind it to the VIP instead (see docs/reference/limits.md); " +
			"otherwise: nft list ruleset",
	}
	vipPortOnLoopback = Row{
		health.CheckFails, health.Down,
		vipFails + "The service listens on port {3} only on loopback",
		"if clients do not use port {3}, remove try_vip from the health line on each node, then: solovip reload --all; if they do, " +
			"make the service listen on all addresses",
	}
	vipLosesRequests = Row{
		health.Check, health.Degraded,
		"the VIP {1} has not answered some of the requests from {4} ({2}). Packets are probably being lost, on {4} or on the holder",
		"look for errors and dropped packets on both nodes and on their switch ports: ip -s link",
	}
	vipDropped        = Row{health.CheckFails, health.Down, vipFails + "vrrp_strict drops every packet to the VIP", strictDrops.next}
	vipAnswersWrongly = Row{
		health.CheckFails, health.Down,
		vipFails + "The service responds differently to requests for the VIP, " +
			"or to requests from other hosts", "check the access rules and the virtual hosts of the service",
	}
)

// The problems of guarded services. {1} is Services.Names, {2} Services.Detail, and {3} the command that shows their state.
//
//nolint:gochecknoglobals // a table
var (
	ServicePaused = Row{
		health.Paused, health.Degraded,
		"the guarded services are paused by an operator, so solovip does not monitor or restart them",
		"solovip guard resume {claim}",
	}
	ServicePausedDown = Row{
		health.Paused, health.Down,
		"the guarded services are paused by an operator, and are stopped or unhealthy",
		"solovip guard resume {claim}",
	}
	ServiceDown         = Row{health.Service, health.Down, "{1} is down ({2})", "{3}"}
	ServiceStarting     = Row{health.Service, health.Down, "{1} is being started", "{3}"}
	ServiceWaiting      = Row{health.Service, health.Down, "{1} starts {2}", "{3}"}
	ServiceStopping     = Row{health.Service, health.Down, "this node is still stopping {1}, and {2} takes the VIP only after that", "{3}"}
	ServiceAlwaysDown   = Row{health.Service, health.Down, "a guarded service is down ({2})", "{3}"}
	ServiceDownOnBackup = Row{health.SpareService, health.Degraded, "a guarded service is down here ({2})", "{3}"}
	ServiceRecovering   = Row{
		health.SpareService, health.Degraded,
		"this node's guarded services have failed, and it takes the VIP {2}",
		watch,
	}
	ServiceStaysOut = Row{
		health.SpareService, health.Degraded,
		"this node does not take over, because {2}",
		"once this node has a copy of the holder's data: solovip guard clear {1}",
	}
	ServiceRejoins = Row{
		health.SpareService, health.Degraded,
		"this node does not take over until it has rejoined as a replica, because {2}",
		"solovip status --watch; if the problem persists: journalctl -u solovip",
	}
	ServiceOrphaned = Row{
		health.SpareService, health.Degraded,
		"this node does not take over, because {2}",
		"bring the node with the newest data back; " +
			"only if that node is permanently lost, accept the loss of its data: solovip guard clear {1}",
	}
	ServiceUnpromoted = Row{
		health.Service, health.Down,
		"{1} is not promoted, because {2}",
		"give all nodes the same guard blocks and the same version of solovip, then: solovip reload --all",
	}
	ServiceRejoinFails = Row{
		health.SpareService, health.Degraded,
		"this node does not take over, because it cannot rejoin as a replica ({2})",
		"journalctl -u solovip; once this node has a copy of the holder's data: solovip guard clear {1}",
	}
	ServiceUnsure = Row{
		health.Service, health.Down,
		"{1} is not started, because {2}",
		"bring the other nodes or the witness back; only if this node has the newest data: solovip guard clear {1}",
	}
	ServiceStartsUnhealthy = Row{health.Service, health.Down, "{1} is being started ({2})", "{3}"}
	ServiceStartsLong      = Row{
		health.Service, health.Down,
		"{1} is being started ({2}). The service has failed on the other nodes, so this start may take up to {4}",
		"if you have repaired the service on another node, log in to that node and end the wait: solovip guard resume {claim}; {3}",
	}

	ServiceDoubted = Row{health.Service, health.Degraded, "{2}", "{3}"}
	ServiceUnknown = Row{
		health.Service, health.Degraded,
		"solovip cannot tell whether {1} is running ({2}). The VIP stays on this node until solovip can verify that the service " +
			"has stopped",
		"{3}",
	}
	ServiceUnknownOnBackup = Row{
		health.SpareService, health.Degraded,
		"solovip cannot tell whether a guarded service is running here ({2})",
		"{3}",
	}
	ServiceNotUpgraded = Row{
		health.Version, health.Degraded,
		"this node's guards cannot use roles or stay_out while {1} runs an earlier release",
		"install this release on {1}",
	}
	VIPFailedBefore = Row{
		health.Check, health.Degraded,
		"this node failed to serve when it last held the VIP: {2}",
		"open the service's port in this node's firewall, and check that the other nodes may connect to it; " +
			"make the service listen on the VIP even if the VIP is added after the service starts; then: solovip guard resume {claim}",
	}
	ServiceFailedBefore = Row{
		health.SpareService, health.Degraded,
		"this node's guarded services failed when it last had the VIP ({2})",
		"{3}; once the service is repaired: solovip guard resume {claim}",
	}
)

// All other problems, by the file that has their rules.
//
//nolint:gochecknoglobals // a table
var (
	// For local.go.
	standby        = Row{health.Standby, health.Degraded, "this node is in standby mode, and takes no VIP", "solovip standby off"}
	stillReleasing = Row{
		health.NoHolder, health.Down,
		"this node is releasing the VIP, but has not removed it yet",
		"solovip status --watch; if the problem persists: journalctl -u solovip",
	}
	ledgerFails = Row{
		health.Ledger, health.Degraded,
		"the fencing history cannot be written ({1})",
		"df -h; then free up disk space, or repair the state directory",
	}
	watchdogFails = Row{
		health.Watchdog, health.Degraded,
		"the watchdog (set to {1}) would not reset this machine in time ({2})",
		"wdctl; then load the driver of the watchdog, or change `watchdog` in the fencing block",
	}
	addressConflict = Row{
		health.Station, health.TwoHolders,
		"{1} is using the VIP {about} too, so clients may reach either host",
		"find that host with ip neighbour, or in the switch's MAC table; then remove {about} from it",
	}
	rivalMember = Row{
		health.Station, health.TwoHolders,
		"{member} is sending adverts but takes no part in this cluster. It is using the VIP {about}, which {1} holds, " +
			"so clients may reach either host",
		"systemctl disable --now keepalived; systemctl enable --now solovip",
	}
	advertsDiscarded = Row{health.FilesDiffer, health.Degraded, "this node discards the adverts from {1} ({2})", sameFiles}
	fenced           = Row{health.Fenced, health.Degraded, "this node was fenced when {1}, and {2}", "solovip fence clear {claim}"}
	fault            = Row{health.Fault, health.Degraded, "{1} in FAULT because {2}", "journalctl -u solovip --grep {4}"}
	interfaceFault   = fault.remedy("ip address show dev {word 3}; if that name is wrong, correct it, then: solovip reload")
	follower         = Row{health.Fault, health.OK, "{2}", "check the external program that chooses the leader"}
	linkDown         = fault.remedy("ip link set {word 3} up; if it stays down, check the cable and the switch")
	checkDown        = Row{health.Check, health.Degraded, "{1}", "journalctl -u solovip --grep {pattern 2}"}
	rehearsalFails   = Row{health.NoSpare, health.Degraded, "a takeover would fail here, because {1}", "{2}"}
	linkDead         = Row{health.Network, health.Degraded, "this node may be unreachable for clients, because {1}", "{2}"}

	// For witness.go.
	witnessSilent = Row{
		health.Witness, health.Degraded,
		"the witness is unreachable, so " + noLeases,
		"systemctl status solovip-witness, on the witness",
	}
	otherWitness = Row{
		health.Witness, health.Degraded,
		"{1} and this node use different witnesses, so there is no automatic failover until all nodes use the same one",
		"correct the witness block on the node that uses the wrong witness, then: systemctl restart solovip",
	}
	bucketMute = Row{
		health.Witness, health.Degraded,
		"this node cannot hold a VIP without the other node, because the object-store bucket cannot vote ({1})",
		"{2}",
	}
	bucketSlow = Row{
		health.Witness, health.Degraded,
		"the object-store bucket answers so slowly that this node may lose its VIPs if the other node fails",
		"check the network path to the object store, or use a closer store: the bucket has to answer within 0.4 s",
	}
	migrationWaits = Row{
		health.Version, health.Degraded,
		"{member} still keeps its leases at the witness in the old format 1, " +
			"and they can be migrated only after solovip has stopped on {member}",
		status.UpgradeAll,
	}
	partingEnds = Row{
		health.Witness, health.Degraded,
		"this node's majority depends on the vote that {1} gave it at a clean shutdown. That vote expires in {2}, " +
			"and this node then releases its VIPs",
		"start {1} or the witness before then",
	}
	warmingUp = Row{
		health.NoSpare, health.Degraded,
		"this node could not take over at once, because it has only just connected to the witness",
		watch,
	}

	// For members.go.
	unsafeMode = Row{
		health.Mode, health.Unsafe,
		"{1}",
		"set up a cluster with a witness: run `solovip init` on a third host, then `solovip join` on this node",
	}
	unsafePeer = Row{
		health.Mode, health.Unsafe,
		"{member} runs in mode {1} and needs no permission, so two nodes can hold a VIP at once",
		status.Join,
	}
	otherMode      = Row{health.Members, health.Degraded, modeText, "{3}, then: systemctl restart {4}"}
	allInOtherMode = otherMode.remedy("systemctl stop solovip, on all other nodes; then here: solovip member reset")
	quorumLost     = otherMode.remedy("list all members ({3}) in the cluster block, and add `mode quorum` to that block; then: " +
		"systemctl restart solovip")
	blockIgnored = Row{
		health.Members, health.Degraded,
		"{1}",
		"solovip member list; correct the cluster block, then: solovip reload",
	}
	excluded  = Row{health.Members, health.Degraded, "{1}", "solovip member list"}
	blockLost = excluded.remedy(status.IfBlocksLost + status.Rejoin + "restart solovip")
	notMember = excluded.remedy("on a member: solovip member add {word 2} {3}")
	renamed   = Row{
		health.Members, health.Degraded,
		"the other members know this host by the name {1}, but its own cluster block calls it {2}",
		"to take the name {1}: " + status.Join + "; to keep the name {2}, on another node: solovip member replace {word 1} {word 2} {3}",
	}
	wrongRole = Row{
		health.Members, health.Degraded,
		"{1} runs as a witness, but the member list shows it as a node that can hold VIPs",
		"solovip member replace --witness {word 1} {word 1} {2}",
	}
	twoVoters = Row{
		health.Members, health.Degraded,
		"the cluster has only two voters, so the VIPs go down if either one fails",
		"add a witness or a node: `solovip member add`",
	}

	// For peers.go.
	outsideHolder = Row{
		health.Mode, health.Unsafe,
		"{member} has the VIPs, but takes no part in this cluster, so two nodes could hold those VIPs at once",
		"{1}",
	}
	foreignHolder = Row{
		health.Mode, health.Unsafe,
		"{1} has the VIPs, and is not a member of this cluster, so two nodes could hold those VIPs at once",
		"stop VRRP on {1}, or run `solovip join` there",
	}
	otherKey = Row{
		health.Unheard, health.Degraded,
		"{member} has a different mesh key or cluster name than {1}",
		status.Join,
	}
	neverJoined = Row{
		health.Unheard, health.Degraded,
		"{member} is configured but has never joined",
		status.Join + "; if {member} is permanently powered off, on another node: solovip member remove {member}",
	}
	relayedOnly = Row{
		health.Unheard, health.Degraded,
		"this node reaches {about} only through other members, and would lose contact if they failed",
		"nft list ruleset, on both hosts: something drops TCP or UDP at mesh_port ({2}) between {about} and {1}",
	}
	advertsLost = Row{health.Unheard, health.Degraded, "this node receives no VRRP adverts from {about} ({2})", letVRRPPass}
	meshBlocked = Row{
		health.Unheard, health.Degraded,
		"{member} is running, but is unreachable in the mesh",
		"open TCP and UDP at mesh_port ({1}) between {member} and the other members",
	}
	onlyAdvertsArrive = Row{
		health.Unheard, health.Degraded,
		"{member} is running, because its adverts arrive, but it is unreachable in the mesh",
		"on {1}: ip route get {2}; nft list ruleset, on both hosts: something drops or misroutes the traffic at mesh_port ({3})",
	}
	witnessUnheard = Row{
		health.Unheard, health.Degraded,
		"{member} is unreachable in the mesh, though the witness's etcd answers",
		"open TCP and UDP at mesh_port ({1}) between {member} and the other members; " +
			"if that etcd runs elsewhere: systemctl status solovip-witness",
	}
	advertsOnly = Row{
		health.Unheard, health.Degraded,
		"{member} does not answer in the mesh, but adverts for {1} are arriving, so it may still be running keepalived",
		"start solovip, or open mesh_port ({3}); if that host is powered off, the adverts are forged, so run on {2}: " +
			"solovip take {word 1}",
	}

	// For files.go.
	otherName    = Row{health.FilesDiffer, health.Degraded, "{1}", sameFiles}
	checkMissing = Row{
		health.FilesDiffer, health.Degraded,
		"the check of {about} is configured on {1} but not on {member}. A failure of that service on {member} would not move any VIP",
		sameFiles,
	}
	guardMissing = Row{
		health.FilesDiffer, health.Degraded,
		"this node's configuration is missing a guard that is configured on {about}, so solovip does not start, " +
			"stop or monitor that service here",
		sameFiles,
	}
	groupedThere = Row{health.FilesDiffer, health.Degraded, "{about} holds {1} in resource group {2}" + sameNames, sameFiles}
	groupedHere  = Row{
		health.FilesDiffer, health.Degraded,
		"{about} holds {1} in this resource group, but here it belongs to resource group {2}" + sameNames,
		sameFiles,
	}
	missingHere = Row{
		health.FilesDiffer, health.Degraded,
		"this node's configuration is missing {1}, which is configured on {about}, so {1} would not be served after a failover",
		sameFiles,
	}
	missingThere = Row{
		health.FilesDiffer, health.Degraded,
		"{member}'s configuration is missing {1}, which is configured on {about}, so no node is serving {1}",
		sameFiles,
	}
	vipReplaced = Row{
		health.FilesDiffer, health.Down,
		"no node is serving {1}, because {member} has loaded a configuration that has {2} instead",
		"put {1} back into the configuration, then: solovip reload; if the change is intended, make the same change on {about}",
	}
	vipsDiffer = Row{
		health.FilesDiffer, health.Degraded,
		"this node's configuration has {1} where that of {about} has {2}, so no node is serving {1}",
		"correct the configuration that has the wrong address, then: solovip reload --all",
	}
	layoutDiffers = Row{
		health.FilesDiffer, health.Degraded,
		"this node's configuration and that of {about} have different addresses or guarded services, " +
			"so some of them would not be served after a failover",
		sameFiles,
	}
	timingDiffers = Row{
		health.FilesDiffer, health.Degraded,
		"this node's timing (advert_int, timing) differs from that of {about}, so a takeover waits {1} if this node fails, " +
			"but {2} if {about} fails",
		"change advert_int or timing here or on {about}, whichever has the outdated configuration, then: solovip reload --all",
	}

	// For holders.go.
	forcedHold = Row{
		health.Word, health.Unsafe,
		"the VIP is held by a forced takeover. Keep {1} powered off until the network works, or risk split brain",
		"repair the network first; the forced takeover ends by itself when the witness or enough members answer again",
	}
	noHolder                = Row{health.NoHolder, health.Down, nobody, "{1}"}
	noHolderSeenFromOutside = Row{
		health.NoHolder, health.Down,
		nobody + ", but the other members ignore this node, so it cannot tell whether one of them holds the VIP",
		"solovip status, on another member",
	}
	noHolderYet = Row{health.NoHolder, health.Down, nobody + ", because {1}", wait}
	justStarted = Row{health.NoHolder, health.Degraded, "this node has just started, and does not know yet which node holds the VIP", watch}
	noSpare     = Row{
		health.NoSpare, health.Degraded,
		"no node would take over the VIP from {1}, because {2}",
		"solovip fence why {claim}",
	}
	noFailover = Row{health.NoSpare, health.Degraded, "a failover would not work, because {1}", "solovip fence why {claim}"}

	// For checks.go.
	weightTooSmall = Row{
		health.Unwatched, health.Degraded, "the VIP would stay here if {about} failed, " +
			"because the priority would only drop to {1}, and {2} has priority {3}",
		"increase the absolute value of the weight by {4} or more, or remove the weight" + ifIntended,
	}
	weightWithoutPreemption = Row{
		health.Unwatched, health.Degraded,
		"the VIP would stay here if {about} failed, because a weight only lowers the priority, and {2} has nopreempt",
		"remove the weight, so that the node releases the VIP when the check fails" + ifIntended,
	}

	// For signatures.go.
	signatureDiffers = Row{
		health.FilesDiffer, health.Degraded,
		"this node discards the adverts from {about}, because {1}",
		"compare auth_hmac and its keys here and on {about}, then: solovip reload",
	}
	clockDiffers = Row{health.Clock, health.Degraded, signatureDiffers.text, compareClocks}
	clockDrifts  = Row{
		health.Clock, health.Degraded,
		"this node may soon discard the adverts from {about}, because {1}",
		compareClocks,
	}

	// For host.go.
	serviceWarns = Row{health.Service, health.Degraded, "guard {about}: {1}", "{2}"}
	addressLost  = Row{
		health.Network, health.Degraded,
		"the host has lost {about}, which is its address in the cluster block. The mesh does not work without that address",
		"add the address to the host again; to give the node a different address, see Members in docs/tasks/cluster.md",
	}
	notAtBoot = Row{
		health.Program, health.OK,
		"{about} is not enabled, so it would not start at boot",
		"systemctl enable --now {1}",
	}
	notRenewed = Row{
		health.Certificate, health.OK,
		"{about} is not enabled, so the certificate will not be renewed before it expires",
		"systemctl enable --now {about}",
	}
	pathDead = Row{
		health.Unheard, health.Degraded,
		"this node's path to {1} at {about} is dead, but it still reaches {1} over another network",
		"check the switch and the cables of {2}, and the firewall at mesh_port ({3})",
	}
	noRoute = Row{
		health.Network, health.Degraded,
		"the host has no route to {1}, so it cannot tell which members are up",
		"ip route; then restore the host's routes",
	}
	certificateEnds = Row{health.Certificate, health.Degraded, "{1}", "solovip renew"}
	reloadRefused   = Row{health.Reload, health.Degraded, "the last reload was refused ({1})", "{2}"}
	leftOut         = Row{
		health.Reload, health.Degraded,
		"{about} was skipped, because the configuration has an error ({1})",
		checkFile,
	}
	editRefused = Row{
		health.Reload, health.Degraded,
		"{about} was edited and is not loaded. At its next start, solovip would reject the file ({1})",
		checkFile,
	}
	editBroken = Row{
		health.Reload, health.Degraded,
		"{about} was edited and is not loaded. At its next start, solovip would skip the part of the file that has an error ({1})",
		checkFile,
	}
	editHarms = Row{
		health.Reload, health.OK,
		"{about} was edited and is not loaded. A restart or a reboot would load it, and on the holder {1}",
		"solovip reload --all --dry-run; then undo the edit, or load it: solovip reload --all",
	}
	yields = Row{
		health.Reload, health.Degraded,
		"{about} yields the VIP to any other node, because the configuration has an error ({1})",
		checkFile,
	}
	formerProgram = Row{
		health.Program, health.Degraded,
		"the previous version of solovip is still running, because the last live upgrade was refused ({1})",
		"fix that cause if it still exists; then: solovip node --take-over",
	}
	installedRefuses = Row{
		health.Program, health.Degraded,
		"the newly installed version of solovip rejects the configuration ({1}). The previous version is still running, " +
			"but a restart may fail",
		"correct what `solovip config check` shows, or reinstall the previous version; then: solovip node --take-over",
	}
	newerRecord = Row{
		health.Version, health.Degraded,
		"the witness stores data that a newer release wrote ({1})",
		"upgrade solovip on this node: see upgrading.md",
	}
	routeMissing = Row{
		health.Network, health.Degraded,
		"{about} is missing ({1})",
		"compare the configuration with the output of `ip route` and `ip address`; solovip adds what is missing as soon as it can. " +
			"If the configuration is wrong, correct it, then: solovip reload",
	}
	arpFilter = Row{
		health.Network, health.Degraded,
		"clients get no ARP replies for the use_vmac addresses on this host, because net.ipv4.conf.all.arp_filter is on",
		"sysctl -w net.ipv4.conf.all.arp_filter=0; set arp_filter on individual interfaces instead",
	}
	fifoFails = Row{
		health.FIFO, health.Degraded,
		"the notify FIFO {about} does not work ({1})",
		"start the program that reads the FIFO",
	}
	portFails = Row{
		health.Unwatched, health.Degraded,
		"this node cannot listen on {about} for the metrics or the API ({1})",
		"ss -ltnp; then correct the configuration, and reload",
	}
	checkIdle       = Row{health.Unwatched, health.Degraded, movesNothing, repairCheck + ifIntended}
	scriptUnstarted = Row{
		health.Unwatched, health.Degraded,
		"script {about} cannot be started, so a failure of what it checks would not be noticed",
		"solovip config check; if that finds nothing: journalctl -u solovip --grep tracked",
	}
	misbalanced = Row{health.Balancing, health.Degraded, "the kernel's IPVS table does not match the " +
		"configuration ({1})", "solovip lvs list"}
	unserved    = Row{health.Balancing, health.Degraded, "virtual server {1} cannot serve clients ({2})", "solovip lvs list"}
	belowQuorum = Row{health.Balancing, health.Degraded, "virtual server {1} has lost its quorum: {2}", "solovip lvs list"}
)
