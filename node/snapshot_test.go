package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/golden"
	"github.com/solovip/solovip/status"
)

// scene runs the commands of a script and returns the node's snapshot at its end.
func scene(t *testing.T, commands string) status.Snapshot {
	t.Helper()
	var s scriptRun
	for line := range strings.SplitSeq(strings.TrimSpace(commands), "\n") {
		if err := s.command(strings.TrimSpace(line)); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if s.w.problem != "" {
			t.Fatalf("%s: %s", line, s.w.problem)
		}
	}
	return s.w.node.Snapshot(s.w.now)
}

// holderScene and backupScene are the two nodes from which a cluster is shown.
const (
	holderScene = "start\npeer n2\nrun 10s"
	spareScene  = "lease n2 on\n" + holderScene // n2 renews at the witness, too
	backupScene = "start\npeer n2 state=MASTER holds token=1 priority=200\nadvert n2 200\nrun 10s"
	leasedScene = "start\nlease n2 on\nlease n2 take VI_1\nrun 4s\npeer n2 state=MASTER holds token=1 priority=200\nadvert n2 200\nrun 6s"
)

// TestSnapshots compares the status of a holder and of a backup in each mode with testdata/snapshots.golden. The
// status is a stable contract: fields are added, never changed.
func TestSnapshots(t *testing.T) {
	const file = "testdata/snapshots.golden"
	var got bytes.Buffer
	for _, c := range []struct{ title, scene string }{
		{"plain VRRP, master", "node\nstart\nrun 10s"},
		{"plain VRRP, just started", "node script=check\nscript check down\nstart\nrun 1s"},
		{"veto, holder", "node mode=veto peers=n2 guarded\n" + holderScene},
		{"veto, backup", "node mode=veto peers=n2 guarded\n" + backupScene},
		{"quorum, holder", "node mode=quorum peers=n2 witnesses=w1\npeer w1\n" + holderScene},
		{"quorum, backup", "node mode=quorum peers=n2 witnesses=w1\npeer w1\n" + backupScene},
		{"lease, holder", "node mode=lease peers=n2 guarded group=G\npeer n2 alive\nlease n2 on\n" + holderScene},
		{"lease, backup", "node mode=lease peers=n2 guarded\n" + leasedScene},
		{"lease, holder while the witness is silent", "node mode=lease peers=n2 guarded\n" + holderScene + "\nwitness down\nrun 5s"},
	} {
		text, err := json.MarshalIndent(scene(t, c.scene), "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		got.WriteString("# " + c.title + "\n" + string(text) + "\n\n")
	}
	golden.File(t, file, got.String())
}

// TestNothingToHold: a node that only has virtual servers is not in danger of a second holder.
func TestNothingToHold(t *testing.T) {
	n, err := New(Config{Name: "n1", Mode: arbiter.ModeVRRP}, Restored{Incarnation: 1})
	if err != nil {
		t.Fatal(err)
	}
	n.Step(testStart, Start{})
	if s := n.Snapshot(testStart.Add(time.Minute)); len(s.Problems) > 0 {
		t.Errorf("a node without claims has problems: %+v", s.Problems)
	}
}

// TestWhatIf checks the sentences about what would happen next.
func TestWhatIf(t *testing.T) {
	for _, c := range []struct{ name, scene, witness, peers string }{
		{
			"lease, holder", "node mode=lease peers=n2\n" + holderScene,
			"this node keeps the VIP by the votes of all other nodes, for as long as they all answer",
			"this node keeps the VIP by its lease",
		},
		{
			"lease, holder, a peer not heard", "node mode=lease peers=n2,n3\n" + holderScene,
			"this node releases the VIP within 2.8 s: the witness is unreachable, and the vote of n3 would be missing",
			"this node keeps the VIP by its lease",
		},
		{
			"lease, backup", "node mode=lease peers=n2\n" + leasedScene,
			"n2 keeps the VIP by the votes of all other nodes, for as long as they all answer, but nobody could take over from it",
			"this node takes the VIP after 2.3 s to 3.0 s, unless the holder still has permission",
		},
		{
			"lease, backup, fenced", "node mode=lease peers=n2\n" + leasedScene + "\nfence VI_1\nrun 1s",
			"n2 keeps the VIP by the votes of all other nodes, for as long as they all answer, but nobody could take over from it",
			"this node takes no VIP: this node was fenced when an operator gave the command. It is waiting for an operator to run " +
				"`solovip fence clear`",
		},
		{
			"lease, holder by promises", "node mode=lease peers=n2\n" + holderScene + "\nwitness down\nrun 5s",
			"this node keeps the VIP by the votes of all other nodes, for as long as they all answer",
			"this node releases the VIP within 2.8 s: the witness is unreachable, and the vote of n2 would be missing",
		},
		{
			"lease, backup, witness silent", "node mode=lease peers=n2\n" + leasedScene + "\nwitness down\nrun 5s",
			"n2 keeps the VIP, but nobody could take over from it",
			"this node takes no VIP: the witness is unreachable, and the vote of n2 would be missing",
		},
		{
			"lease, holder, the other one has stopped in order", "node mode=lease peers=n2\n" + holderScene + "\nwitness down\nrun 3s\npeer n2 left\nrun 5s",
			"this node keeps the VIP by the votes of all other nodes: n2 has shut down, and left its vote",
			"this node keeps the VIP by the votes of all other nodes: n2 has shut down, and left its vote",
		},
		{
			"lease, holder by an operator's word", "node mode=lease peers=n2\n" + holderScene + "\nwitness down\npeer n2 silent\nrun 10s\ntake VI_1 n2\nrun 2s",
			"this node keeps the VIP by a forced takeover",
			"this node keeps the VIP by a forced takeover",
		},
		{
			"quorum, holder", "node mode=quorum peers=n2 witnesses=w1\npeer w1\n" + holderScene,
			"this node keeps the VIP by the votes of a majority",
			"this node keeps the VIP by the votes of a majority",
		},
		{
			"quorum, holder, the witness was never heard", "node mode=quorum peers=n2 witnesses=w1\n" + holderScene,
			"this node keeps the VIP by the votes of a majority",
			"this node releases the VIP within 2.8 s: the vote of n2 and w1 would be missing",
		},
		{
			"quorum, holder by an operator's word", "node mode=quorum peers=n2 witnesses=w1\n" + holderScene + "\npeer n2 silent\nrun 10s\ntake VI_1 n2 w1\nrun 2s",
			"this node keeps the VIP by a forced takeover",
			"this node keeps the VIP by a forced takeover",
		},
		{
			"quorum, backup", "node mode=quorum peers=n2 witnesses=w1\nstart",
			"no holder of the VIP is known",
			"this node takes no VIP: the vote of n2 and w1 would be missing",
		},
		{
			"lease, removed", "node mode=lease peers=n2\n" + holderScene + "\nlist n2\nrun 2s",
			"this node is not a member of the cluster, so it cannot predict the outcome: run this command on a member",
			"this node takes no VIP: this node is not a member of the cluster (epoch 2: node n2 10.0.0.12). " +
				"Run `solovip member add n1 10.0.0.11` on one of the cluster's nodes, " +
				"or stop solovip here. If all those nodes are permanently off, run `solovip member reset` here",
		},
		{
			"veto, holder", "node mode=veto peers=n2\n" + holderScene,
			"no witness is configured: nothing would change",
			"this node keeps the VIP; the peer's on_isolation setting decides whether the peer takes the VIP too",
		},
		{
			"veto, backup, hold", "node mode=veto peers=n2\nstart",
			"no witness is configured: nothing would change",
			"this node takes no VIP: this node cannot reach n2, and does not take over because on_isolation is set to hold",
		},
		{
			"veto, backup, claim", "node mode=veto peers=n2 isolation=claim\nstart",
			"no witness is configured: nothing would change",
			"this node takes the VIP after 2.4 s to 3.4 s, even if the peer is alive and holds the VIP, which would cause split brain",
		},
		{
			"veto, backup, fence", "node mode=veto peers=n2 isolation=fence\n" + backupScene,
			"no witness is configured: nothing would change",
			"this node uses a fence agent to power off the holder, and takes the VIP once the power-off is verified (on_isolation fence)",
		},
		{
			"veto, backup, the reference answers", "node mode=veto peers=n2 isolation=claim reference\n" + backupScene,
			"no witness is configured: nothing would change",
			"this node takes the VIP after 2.4 s to 3.4 s, even if the peer is alive and holds the VIP, which would cause split brain",
		},
		{
			"veto, backup, the reference has died", "node mode=veto peers=n2 isolation=claim reference\n" + backupScene + "\nfail reference gone\nrun 6s",
			"no witness is configured: nothing would change",
			"this node takes no VIP: this node cannot reach n2 or the reference address in the fencing block, " +
				"so this node itself is cut off",
		},
		{
			"vrrp, holder", "node\nstart\nrun 5s",
			"no witness is configured: nothing would change",
			"this node keeps the VIP; if the peer is only cut off and still running, it takes the VIP too, which causes split brain",
		},
		{
			"vrrp, backup", "node\nstart",
			"no witness is configured: nothing would change",
			"this node takes the VIP after 2.4 s to 3.4 s, even if the peer is alive and holds the VIP, which would cause split brain",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			claim := scene(t, c.scene).Claims[0]
			if claim.WitnessLost != c.witness {
				t.Errorf("if the witness is lost: %q\nwant %q", claim.WitnessLost, c.witness)
			}
			if claim.PeersLost != c.peers {
				t.Errorf("if the peers are lost: %q\nwant %q", claim.PeersLost, c.peers)
			}
		})
	}
}

func TestVerdict(t *testing.T) {
	for _, c := range []struct {
		name, scene string
		want        health.Verdict
	}{
		{"vrrp", "node\nstart\nrun 5s", health.Unsafe},
		{"veto", "node mode=veto peers=n2\n" + holderScene, health.Unsafe},
		{"lease, all well", "node mode=lease peers=n2\n" + spareScene, health.OK},
		{"lease, a peer not heard", "node mode=lease peers=n2,n3\n" + holderScene, health.Degraded},
		{"lease, a peer heard last two seconds ago", "node mode=lease peers=n2\n" + holderScene + "\npeer n2 silent\nrun 2s", health.Degraded},
		{"lease, witness silent", "node mode=lease peers=n2\n" + holderScene + "\nwitness down\nrun 3s", health.Degraded},
		{"quorum, all well", "node mode=quorum peers=n2 witnesses=w1\npeer w1\n" + holderScene, health.OK},
		{"quorum, a voter not heard", "node mode=quorum peers=n2 witnesses=w1\n" + holderScene, health.Degraded},
	} {
		if got := scene(t, c.scene); got.Verdict != c.want || got.Why == "" {
			t.Errorf("%s: %v (%s), want %v", c.name, got.Verdict, got.Why, c.want)
		}
	}
}

// TestWhy: people stop searching when the status says "ok", so every reason why a fault would cost the VIP
// has to be named.
func TestWhy(t *testing.T) {
	for _, c := range []struct{ name, scene, want string }{
		{
			"this node was removed", "node mode=lease peers=n2\n" + holderScene + "\nlist n2\nrun 2s",
			"VI_1: no node is known to hold the VIP, but the other members ignore this node, " +
				"so it cannot tell whether one of them holds the VIP",
		},
		{
			"the other balancer has not joined, and holds", "node mode=lease peers=n2\nadvert n2 50\nstation n2\nstart\nrun 10s",
			"VI_1: n2 has the VIPs, but takes no part in this cluster, so two nodes could hold those VIPs at once",
		},
		{
			"a node has another mesh key", "node mode=lease peers=n2,n3\nstart\npeer n3\nrun 5s\npeer n3\npeer n2 other\nrun 1s",
			"n2 has a different mesh key or cluster name than n1",
		},
		{
			"this node has another mesh key", "node mode=lease peers=n2,n3\nstart\nrun 5s\npeer n2 other\nrun 1s",
			"n1 has a different mesh key or cluster name than n2",
		},
		{
			"the other balancer has not joined", "node mode=lease peers=n2\nstart\nrun 10s",
			"n2 is configured but has never joined, so nobody would take over from n1",
		},
		{
			"this member's file has lost its cluster block", "node mode=vrrp agreed=lease peers=n2\nstart\nadvert n2 200\nrun 3s",
			"the members have agreed on mode lease (member list version 1), but this node's configuration sets vrrp: " +
				"put the cluster and witness blocks back and restart solovip, " +
				"or stop all other members and then run `solovip member reset` here",
		},
		{
			"the files of all balancers set another mode", "node mode=quorum agreed=lease peers=n2\nstart\npeer n2 mode=quorum barred=mode\nrun 3s",
			"VI_1: no node is known to hold the VIP, because n1's configuration sets mode quorum, " +
				"but the members have agreed on mode lease",
		},
		{
			"that of this one does", "node mode=quorum agreed=lease peers=n2\nstart\npeer n2 mode=lease holds token=1\nrun 3s",
			"n1's configuration sets mode quorum, but the members have agreed on mode lease, so nobody would take over from n2",
		},
		{
			"that of the witness does", "node mode=quorum peers=n2 witnesses=w1\npeer w1 mode=lease\n" + holderScene,
			"w1's configuration sets mode lease, but the members have agreed on mode quorum",
		},
		{
			"so has that of the last balancer", "node mode=vrrp agreed=lease peers=n2\nstart\nrun 5s",
			"VI_1: no node is known to hold the VIP, but this node cannot reach any other member, so it cannot tell",
		},
		{
			"a witness that is listed as a node", "node mode=lease peers=n2,n3\n" + holderScene + "\npeer n3 witness\nrun 1s",
			"n3 runs as a witness, but the member list shows it as a node that can hold VIPs",
		},
		{
			"the other one uses the next witness already", "node mode=lease peers=n2\n" + holderScene + "\npeer n2 sees=77\nrun 1s",
			"n2 and this node use different witnesses, so there is no automatic failover until all nodes use the same one",
		},
		{
			"quorum without a third voter", "node mode=quorum peers=n2\n" + holderScene,
			"the cluster has only two voters, so the VIPs go down if either one fails",
		},
		{
			"nobody holds", "node mode=lease peers=n2\n" + holderScene + "\nwitness down\npeer n2 silent\nrun 10s",
			"VI_1: no node is known to hold the VIP, but this node cannot reach any other member, so it cannot tell",
		},
		{
			"the other one has it under another name", "node mode=lease peers=n2\nstart\nadvert n2 100\npeer n2 claim=VI_old holds token=4 priority=100 has=10.0.0.100\nrun 10s",
			"VI_1 on n1: n2 holds 10.0.0.100 in resource group VI_old: use the same instances and groups in both configurations, so nobody would take over from 10.0.0.12",
		},
		{
			"the other one does not know the name", "node mode=lease peers=n2\nstart\npeer n2\nrun 5s\npeer n2 restarted claim=VI_new layout=another\nrun 1s",
			"VI_1: no node would take over the VIP from n1, because n2 would not take VI_1: its configuration does not have this " +
				"instance or sync group",
		},
		{
			"the other one cannot serve", "node mode=lease peers=n2\nstart\npeer n2 barred=ill\nrun 10s",
			"VI_1: no node would take over the VIP from n1, because n2 would not take VI_1: ill",
		},
		{
			"one of two others can", "node mode=lease peers=n2,n3\nstart\npeer n2 barred=ill\npeer n3\nlease n3 on\nrun 10s",
			"protected against split brain; the witness and all nodes are reachable",
		},
		{
			"this node's disk is full", "node mode=lease peers=n2\n" + holderScene + "\ndisk no space left\nrun 1s",
			"n1 cannot store its state, and neither takes a VIP nor votes until it can (no space left)",
		},
		{
			"it was full", "node mode=lease peers=n2\n" + spareScene + "\ndisk full\nrun 1s\ndisk works\nrun 1s",
			"protected against split brain; the witness and all nodes are reachable",
		},
		{
			"the witness's disk is full", "node mode=quorum peers=n2 witnesses=w1\npeer w1 disk=full\n" + holderScene,
			"w1 cannot store its state, and neither takes a VIP nor votes until it can (full)",
		},
		{
			"a standby's file lacks an address", "node mode=lease peers=n2\n" + holderScene + "\npeer n2 layout=another\nrun 1s",
			"n1's configuration and that of n2 have different addresses or guarded services, " +
				"so some of them would not be served after a failover",
		},
		{
			"this standby's file lacks an address", "node mode=lease peers=n2\n" + leasedScene + "\npeer n2 has=10.0.0.103\nrun 1s",
			"VI_1: n1's configuration has 10.0.0.100 where that of n2 has 10.0.0.103, so no node is serving 10.0.0.100",
		},
		{
			"the holder's file lacks the guard", "node mode=lease peers=n2 guarded\n" + leasedScene + "\npeer n2 state=MASTER layout=another has=10.0.0.100\nrun 1s",
			"VI_1: n2's configuration is missing nginx, which is configured on n1, so no node is serving nginx",
		},
		{
			"only this standby's file has an address", "node mode=lease peers=n2\n" + leasedScene + "\npeer n2 layout=another has=-\nrun 1s",
			"VI_1: n2's configuration is missing 10.0.0.100, which is configured on n1, so no node is serving 10.0.0.100",
		},
		{
			"another host uses the address", "node mode=lease peers=n2\n" + holderScene + "\nstation 02:00:00:00:00:66\nseen VI_1\nrun 3s",
			"VI_1 on n1: 02:00:00:00:00:66 is using the VIP 10.0.0.100 too, so clients may reach either host",
		},
		{
			"it has stopped that", "node mode=lease peers=n2\n" + spareScene + "\nstation 02:00:00:00:00:66\nseen VI_1\nrun 5s",
			"protected against split brain; the witness and all nodes are reachable",
		},
		{
			"this node hears the witness in the mesh, and gets no answer of its etcd", "node mode=lease peers=n2 witnesses=w1\n" + holderScene + "\npeer w1\nwitness down\nrun 3s",
			"n1 gets no answer from the etcd of the witness, though the host w1 is up, so a failover to n1 would not work",
		},
		{
			"the services of this spare failed a while ago", "node mode=lease peers=n2 guarded tries=1\nstart\npeer n2\nrun 5s\nfail start exit status 1\nended\nrun 1s\n" +
				"peer n2 state=MASTER holds token=2 priority=140\nadvert n2 140\nlease n2 on\nlease n2 take VI_1\nrun 5m",
			"VI_1: n1's guarded services failed when it last had the VIP (guard web has ended)",
		},
		{
			"the services that run on every node failed here a while ago, and run again", "node mode=lease peers=n2 always tries=1\nstart\npeer n2\nrun 5s\nfail start exit status 1\nended always\nrun 1s\n" +
				"peer n2 state=MASTER holds token=2 priority=140\nadvert n2 140\nlease n2 on\nlease n2 take VI_1\nrun 5s\nworks start\nrun 5m",
			"protected against split brain; the witness and all nodes are reachable",
		},
		{
			"the other one has another advert_int", "node mode=lease peers=n2 v2\nlease n2 on\nlease n2 take VI_1\npeer n2 state=MASTER holds token=1 priority=100\nstart\nrun 3s\nadvert n2 100 2s\nrun 1s",
			"VI_1: n1 discards the adverts from 10.0.0.12 (the advert has an advertisement interval of 2.0 s, but n1 uses 1.0 s)",
		},
		{
			"the holder has let go, and its last advert was lost", "node mode=quorum peers=n2 witnesses=w1\npeer w1\n" + backupScene + "\nadvert n2 off\npeer w1 promises=no\npeer n2 state=BACKUP holds=no promises=no\nrun 500ms",
			"VI_1: no node is known to hold the VIP",
		},
		{
			"the witness still shows a holder that has let go", "node mode=lease peers=n2\n" + leasedScene + "\nadvert n2 off\npeer n2 state=BACKUP holds=no promises=no\nrun 500ms",
			"VI_1: no node is known to hold the VIP",
		},
		{
			"the only spare is stopped", "node mode=lease peers=n2\n" + holderScene + "\npeer n2 leaving\nrun 1s",
			"n2 is offline (solovip was stopped), so nobody would take over from n1",
		},
		{
			"the only spare is not heard", "node mode=lease peers=n2\n" + holderScene + "\npeer n2 silent\nrun 10s",
			"n2 is unreachable, so nobody would take over from n1",
		},
		{"a spare that renews at the witness is not heard", "node mode=lease peers=n2\n" + holderScene + "\nlease n2 on\npeer n2 " +
			"silent\nrun 10s", "n2 is running, but is unreachable in the mesh"},
		{
			"a spare has just died", "node mode=lease peers=n2\n" + holderScene + "\nlease n2 on\nrun 3s\nlease n2 off\npeer n2 silent\nrun 1500ms",
			"n2 is unreachable, so nobody would take over from n1",
		},
		{
			"one of two spares is not heard", "node mode=lease peers=n2,n3\n" + holderScene + "\npeer n3\npeer n2 silent\nrun 10s",
			"n2 is unreachable",
		},
		{
			"this node in standby is the only spare", "node mode=lease peers=n2\n" + backupScene + "\nstandby on\nrun 2s",
			"n1 is in standby mode, and takes no VIP, so nobody would take over from n2",
		},
		{
			"the only node", "node mode=lease peers=n2\n" + holderScene + "\nlist n1\nrun 10s",
			"VI_1: no node would take over the VIP from n1, because there is no other node",
		},
		{
			"the files have other timings", "node mode=lease peers=n2\n" + holderScene + "\npeer n2 wait=6s\nrun 1s",
			"n1's timing (advert_int, timing) differs from that of n2, so a takeover waits 3.0 s if n1 fails, but 6.0 s if n2 fails",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := scene(t, c.scene)
			if got.Why != c.want || (got.Verdict == health.OK) != strings.HasPrefix(c.want, "protected") {
				t.Errorf("%v: %s\nwant %s; all: %+v", got.Verdict, got.Why, c.want, got.Problems)
			}
		})
	}
}

// TestRemovedNodeBlamesNobody: the members do not talk to a node that was removed. That does not mean that they are off, or behind a firewall.
func TestRemovedNodeBlamesNobody(t *testing.T) {
	got := scene(t, "node mode=lease peers=n2\n"+leasedScene+"\nlist n2\nrun 1s\npeer n2 silent\nrun 5s")
	if len(got.Problems) != 1 || got.Problems[0].Kind != health.Members {
		t.Errorf("the problems are %+v", got.Problems)
	}
	for _, loss := range got.Claims[0].IfLost {
		if loss.Member == "n2" && !strings.Contains(loss.Follows, "cannot predict the outcome") {
			t.Errorf("if n2 is lost: %s", loss.Follows)
		}
	}
}

// TestOthersAreTold: what only this node can see has to be in its reports, or the status of every other member says that all is well.
func TestOthersAreTold(t *testing.T) {
	for _, c := range []struct{ name, scene, want string }{
		{"all well", holderScene, ""},
		{
			"the direct way from n2 is lost", "start\npeer n2 via=w1\nrun 15s",
			"this node reaches n2 only through other members, and would lose contact if they failed",
		},
		{
			"nobody holds a claim that only this node has", "start\ndisk no space left\npeer n2 claim=VI_9\nrun 5s",
			"no node is known to hold the VIP",
		},
		{
			"adverts are lost", "start\nlease n2 on\nlease n2 take VI_1\npeer n2 state=MASTER holds token=1 priority=100\nrun 30s",
			"this node receives no VRRP adverts from n2 (VI_1 on eth0)",
		},
		{"the files differ", holderScene + "\npeer n2 layout=another\nrun 1s", "this node's configuration and that of n2 have " +
			"different addresses or guarded services, " +
			"so some of them would not be served after a failover"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s scriptRun
			for line := range strings.SplitSeq("node mode=lease peers=n2\n"+c.scene, "\n") {
				if err := s.command(line); err != nil {
					t.Fatalf("%s: %v", line, err)
				}
			}
			got := ""
			for _, p := range Seen(s.w.node, s.w.now, func() []health.Problem { return nil }) {
				got += p.Text
			}
			if got != c.want {
				t.Errorf("they are told %q, want %q", got, c.want)
			}
		})
	}
}

// TestRemedies: whoever is woken at night types what the status says, so it has to name the address, the port and the host.
func TestRemedies(t *testing.T) {
	for _, c := range []struct{ name, scene, want string }{
		{
			"another host uses the address", "node mode=lease peers=n2\n" + holderScene + "\nstation 02:00:00:00:00:66\nseen VI_1\nrun 3s",
			"find that host with ip neighbour, or in the switch's MAC table; then remove 10.0.0.100 from it",
		},
		{
			"the witness's port does not answer", "node mode=lease peers=n2 witnesses=w1\n" + holderScene + "\npeer w1\nwitness down\nrun 3s",
			"read the error in the witness line of solovip status; on w1: journalctl -u solovip-witness",
		},
		{
			"the other balancer has left", "node mode=lease peers=n2\n" + holderScene + "\nlist n1\nrun 10s",
			"add a node: solovip invite NAME=ADDRESS, on the witness; see Members in docs/tasks/cluster.md",
		},
		{
			"the direct way from n2 is lost", "node mode=lease peers=n2\nstart\npeer n2 via=w1\nrun 15s",
			"nft list ruleset, on both hosts: something drops TCP or UDP at mesh_port (7946) between n2 and n1",
		},
		{
			"a line is missing in the cluster block of the others", "node mode=quorum peers=n2,n3\nstart\npeer n2\npeer n3\nrun 5s\npeer n2 mode=veto strayed promises=nothing\npeer n3 mode=veto strayed promises=nothing\nrun 10s",
			"on n2: correct it",
		},
		{
			"a line is missing in the cluster block here", "node mode=veto peers=n2 agreed=quorum\nstart\npeer n2 mode=quorum\nrun 5s",
			"list all members (epoch 1: node n1 10.0.0.11, node n2 10.0.0.12) in the cluster block, " +
				"and add `mode quorum` to that block; then: systemctl restart solovip",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := scene(t, c.scene); len(got.Problems) == 0 || got.Problems[0].Next != c.want {
				t.Errorf("%v: %#v, want next: %s", got.Verdict, got.Problems, c.want)
			}
		})
	}
}

// TestEveryProblemIsNamed: whoever is woken finds each kind of problem in the status, with what to do next.
func TestEveryProblemIsNamed(t *testing.T) {
	const well = "node mode=lease peers=n2\n" + holderScene
	scenes := map[health.Kind]string{
		health.Station:      well + "\nstation 02:00:00:00:00:66\nseen VI_1\nrun 3s",
		health.NoHolder:     "node mode=lease peers=n2\nstart\nrun 1s",
		health.Service:      "node mode=lease peers=n2 guarded\nfail start exit status 1\n" + holderScene,
		health.CheckFails:   "node script=check:-20\nstart\nscript check up\nrun 5s\nscript check down\nrun 5s",
		health.Mode:         "node\nstart\nrun 5s",
		health.Word:         well + "\nwitness down\npeer n2 silent\nrun 10s\ntake VI_1 n2\nrun 2s",
		health.Members:      well + "\nlist n2\nrun 2s",
		health.Disk:         well + "\ndisk no space left\nrun 1s",
		health.Witness:      well + "\nwitness down\nrun 3s",
		health.Watchdog:     "node mode=lease peers=n2 watchdog=preferred\nfail watchdog no such file\n" + holderScene,
		health.Version:      well + "\npeer n2 silent\nrun 3s\npeer n2 older\nrun 1s",
		health.Unheard:      well + "\npeer n2 silent\nrun 3s",
		health.FilesDiffer:  well + "\npeer n2 layout=another\nrun 1s",
		health.NoSpare:      well + "\npeer n2 barred=ill\nrun 1s",
		health.Fault:        "node mode=lease peers=n2 interface=eth0\nstart\nrun 1s\nlink eth0 down\nrun 1s",
		health.Check:        "node mode=lease peers=n2 script=check:-20\nstart\npeer n2 holds token=4\nscript check up\nrun 5s\nscript check down\nrun 1s",
		health.SpareService: "node mode=lease peers=n2 always\nfail start exit status 1\nstart\npeer n2 holds token=4\nrun 3s",
		health.Standby:      well + "\nstandby on\nrun 1s",
		health.Fenced:       well + "\nfence VI_1\nrun 1s",
		health.FenceAgent:   fencingBackup + "agents n2:broken\nrun 1s",
		health.Paused:       "node mode=lease peers=n2 guarded\n" + holderScene + "\npause VI_1 1h\nrun 1s",
	}
	for _, kind := range health.Kinds() {
		commands, core := scenes[kind]
		if slices.Contains([]health.Kind{health.Reload, health.Program, health.Certificate, health.Network, health.FIFO, health.Balancing, health.Unwatched, health.Clock, health.TwoHold, health.Ledger}, kind) {
			continue // the daemon's own; two holders in status.TestMeet; the disk is full before the ledger cannot be written
		}
		if kind == health.Guard {
			continue // only the daemon runs a guard's programs, as in TestHiddenFaults
		}
		if kind == health.Loss {
			continue // it takes three members that exchange packets, as in the simulator
		}
		if !core {
			t.Errorf("%s has no scene", kind)
			continue
		}
		got := scene(t, commands)
		i := slices.IndexFunc(got.Problems, func(p health.Problem) bool { return p.Kind == kind })
		if i < 0 || got.Problems[i].Next == "" || got.Verdict == health.OK {
			t.Errorf("%s: %v: %+v", kind, got.Verdict, got.Problems)
		}
	}
}

// TestNeedsNamesWhatHelps: if two commands are named, people try the first one first.
func TestNeedsNamesWhatHelps(t *testing.T) {
	const want = "only if n2 is powered off: `solovip take VI_1`, which also clears the fencing. " +
		"Without a forced takeover, this node waits for a " +
		"new permission"
	got := sceneClaim(t, "node mode=lease peers=n2\n"+holderScene+"\nwitness down\npeer n2 silent\nrun 4s")
	if got.Fenced == nil || !strings.HasPrefix(got.Needs, want) {
		t.Errorf("fenced %+v, needs %q, want %q...", got.Fenced, got.Needs, want)
	}
}

// TestOneCauseIsToldOnce: whoever reads that the witness and all members are ill does not look at the cable first.
func TestOneCauseIsToldOnce(t *testing.T) {
	for _, c := range []struct{ name, scene, want string }{
		{
			"the interface of this node is down", "node mode=lease peers=n2 witnesses=w1 interface=eth0\nstart\npeer n2 holds token=4\npeer w1\nrun 3s\npeer n2 silent\npeer w1 silent\nwitness down\nlink eth0 down\nrun 10s",
			"VI_1: no node is known to hold the VIP. On n1 VI_1 is in FAULT because interface eth0 is down. This node cannot reach " +
				"any other member|VI_1 on n1: VI_1 is in FAULT because interface eth0 is down",
		},
		{
			"the witness was stopped", "node mode=lease peers=n2 witnesses=w1\n" + holderScene + "\npeer w1\nrun 1s\nwitness down\npeer w1 leaving\nrun 3s",
			"w1 is offline (solovip was stopped), so there is no automatic failover until it is back",
		},
		{
			"keepalived was started instead of solovip on the other balancer",
			"node mode=lease peers=n2\n" + holderScene + "\npeer n2 leaving\nrun 1s\nadvert n2 200\nstation 02:00:00:00:00:66\nseen VI_1\nrun 3s",
			"VI_1: n2 is sending adverts but takes no part in this cluster. " +
				"It is using the VIP 10.0.0.100, which n1 holds, so clients may reach " +
				"either host",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			for _, p := range scene(t, c.scene).Problems {
				got = append(got, p.String())
			}
			if all := strings.Join(got, "|"); all != c.want {
				t.Errorf("%s\nwant %s", all, c.want)
			}
		})
	}
}

// TestManyVacantClaimsAreOneLine: a thousand lines with a reason each would hide who holds what.
func TestManyVacantClaimsAreOneLine(t *testing.T) {
	all := scene(t, "node mode=lease peers=n2 second interface=eth0\nstart\nrun 1s\nlink eth0 down\nrun 5s").Problems
	n := 0
	for _, p := range all {
		if p.Kind == health.NoHolder {
			n++
		}
	}
	if n != 1 || all[0].More != 1 || !strings.HasSuffix(all[0].Next, "on each host; solovip fence why VI_1") {
		t.Errorf("%d lines: %+v", n, all)
	}
}

// TestGivenAwayByAnOperator: whoever gave the claim away wonders later why the preferred node does not take it back.
func TestGivenAwayByAnOperator(t *testing.T) {
	const want = "n2 keeps the VIP because an operator has moved it, although this node has the higher priority. " +
		"To move it back, run `solovip handover VI_1` on n2"
	const away = "\npeer n2 priority=100\nhandover VI_1 n2\nrun 50ms\nlease n2 on\nlease n2 take VI_1\npeer n2 state=MASTER holds token=2 priority=100\nadvert n2 100\nrun 10s"
	if got := sceneClaim(t, "node mode=lease peers=n2\n"+holderScene+away); got.Why != want {
		t.Errorf("%q, want %q", got.Why, want)
	}
}

// TestNeedsNamesWhoHasNotJoined: a balancer that has never joined answers for the address, so waiting does not help.
func TestNeedsNamesWhoHasNotJoined(t *testing.T) {
	const want = "n2 answers ARP for 10.0.0.100. That host is n2, which is listed as a member but has not joined this cluster"
	if got := sceneClaim(t, "node mode=lease peers=n2\nstation n2\nstart\nrun 10s"); !strings.HasPrefix(got.Needs, want) {
		t.Errorf("needs %q, want %q...", got.Needs, want)
	}
}

// TestKnownHolder checks who is shown as the holder, and the source of that knowledge.
func TestKnownHolder(t *testing.T) {
	for _, c := range []struct{ name, scene, holder, by string }{
		{"this node", "node mode=lease peers=n2\n" + holderScene, "n1", "this node"},
		{"nobody", "node mode=lease peers=n2\nstart", "", ""},
		{"by the mesh", "node mode=lease peers=n2\n" + backupScene, "n2", "reported over the mesh, direct, 0 ms ago"},
		{
			"by a relay", "node mode=veto peers=n2 witnesses=w1\nstart\npeer n2 holds via=w1\nrun 500ms", "n2",
			"reported over the mesh, via w1, 100 ms ago",
		},
		{"by the witness", "node mode=lease peers=n2\nstart\nlease n2 on\nlease n2 take VI_1\nrun 5s", "n2", "witness, renewed 577 ms ago"},
		{"by adverts", "node peers=n2\nstart\nadvert n2 200\nrun 5500ms", "10.0.0.12", "vrrp advert, 500 ms ago"},
		{"released: nobody", "node mode=lease peers=n2\nstart\nlease n2 on\nlease n2 take VI_1\nrun 3100ms\nlease n2 release VI_1 n3\nrun 100ms", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := sceneClaim(t, c.scene)
			if got.Holder != c.holder || got.HolderBy != c.by {
				t.Errorf("%q by %q, want %q by %q", got.Holder, got.HolderBy, c.holder, c.by)
			}
		})
	}
}

// TestWhyNamesNoPreempt: a backup names nopreempt only if that is what keeps it from taking over.
func TestWhyNamesNoPreempt(t *testing.T) {
	for priority, want := range map[string]bool{"10": true, "200": false} {
		why := sceneClaim(t, "node peers=n2 nopreempt\nstart\nadvert n2 "+priority+"\nrun 5500ms").Why
		if strings.Contains(why, "nopreempt") != want {
			t.Errorf("under a master of priority %s: %s", priority, why)
		}
	}
}

func sceneClaim(t *testing.T, commands string) status.Claim {
	t.Helper()
	return scene(t, commands).Claims[0]
}

// TestSnapshotBeforeStart: the daemon already serves the status while it waits for the first states of links and
// scripts.
func TestSnapshotBeforeStart(t *testing.T) {
	for _, mode := range []arbiter.Mode{arbiter.ModeNone, arbiter.ModeVRRP, arbiter.ModeVeto, arbiter.ModeQuorum, arbiter.ModeLease} {
		cfg := defaultConfig()
		cfg.Mode, cfg.Members = mode, members([]string{"n2"}, nil)
		n, err := New(agreed(cfg).Config, agreed(cfg).Restored)
		if err != nil {
			t.Fatal(err)
		}
		n.Step(testStart, PeerReport{Report: arbiter.Report{Node: "n2", Incarnation: 1, Seq: 1, Claims: []arbiter.ClaimReport{{Claim: "VI_1", Holds: true}}}})
		n.Step(testStart, PeerAsked{Request: arbiter.Request{ID: 1, Kind: arbiter.RequestPromise, From: "n2", Claim: "VI_1"}})
		n.Step(testStart, Link{Interface: "eth0", Up: true})
		s := n.Snapshot(testStart)
		if s.UptimeMS != -1 || s.Claims[0].State != "INIT" || s.Claims[0].RemainingMS != -1 {
			t.Errorf("mode %v: %+v", mode, s)
		}
		if at := n.Deadline(); !at.IsZero() {
			t.Errorf("mode %v: before its start the node wants a tick in %v", mode, at.Sub(testStart))
		}
	}
}

// TestSnapshotShowsTimeLeft: the remaining time of the permission is what people look for first.
func TestSnapshotShowsTimeLeft(t *testing.T) {
	s := scene(t, "node mode=lease peers=n2\n"+holderScene+"\nwitness down\npeer n2 promises=no\nrun 2s")
	if left := time.Duration(s.Claims[0].RemainingMS) * time.Millisecond; left <= 0 || left > time.Second {
		t.Errorf("%v left, want the last part of the permission", left)
	}
	if s.Witness == nil || !s.Witness.Silent || s.Witness.Error == "" {
		t.Errorf("witness %+v, want it silent, with the error", s.Witness)
	}
}

// TestReadingChangesNothing: reading the status must not change what a node does.
func TestReadingChangesNothing(t *testing.T) {
	for _, c := range []struct{ title, scene string }{
		{"the peer was switched off long ago", "node mode=veto peers=n2 isolation=fence\nstart\npeer n2 state=MASTER holds token=3 priority=100\nadvert n2 200\n" +
			"run 2s\npeer n2 silent\npeer n2 dead\nadvert n2 off\nrun 6s"},
		{"the peer holds", "node mode=lease peers=n2 guarded\n" + leasedScene},
		{"this node holds", "node mode=quorum peers=n2 witnesses=w1\npeer w1\n" + holderScene},
	} {
		t.Run(c.title, func(t *testing.T) {
			var s scriptRun
			for line := range strings.SplitSeq(c.scene, "\n") {
				if err := s.command(line); err != nil {
					t.Fatalf("%s: %v", line, err)
				}
			}
			before := dump(reflect.ValueOf(s.w.node), map[uintptr]bool{})
			s.w.node.Snapshot(s.w.now.Add(10 * time.Minute)) // the next Step handles what has expired meanwhile
			if after := dump(reflect.ValueOf(s.w.node), map[uintptr]bool{}); after != before {
				t.Errorf("reading the status has changed the node:\n%s\nwas\n%s", after, before)
			}
		})
	}
}

// dump returns everything that can be reached from a value.
func dump(v reflect.Value, seen map[uintptr]bool) string {
	var b strings.Builder
	switch v.Kind() { //nolint:exhaustive // the rest is printed as it is
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() || v.Kind() == reflect.Pointer && seen[v.Pointer()] {
			return "-"
		}
		if v.Kind() == reflect.Pointer {
			seen[v.Pointer()] = true
		}
		return dump(v.Elem(), seen)
	case reflect.Struct:
		for i := range v.NumField() {
			b.WriteString(v.Type().Field(i).Name + ":" + dump(v.Field(i), seen) + " ")
		}
		return "{" + b.String() + "}"
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			b.WriteString(dump(v.Index(i), seen) + " ")
		}
		return "[" + b.String() + "]"
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		for _, k := range keys {
			b.WriteString(fmt.Sprint(k) + "=" + dump(v.MapIndex(k), seen) + " ")
		}
		return "map[" + b.String() + "]"
	case reflect.Func:
		return "func"
	default:
		return fmt.Sprint(v)
	}
}

// TestGuardsSayWhyTheyWait: the claim is held and its service does not run, which an operator has to understand.
func TestGuardsSayWhyTheyWait(t *testing.T) {
	const dead = `node mode=lease peers=n2 guarded
		start
		lease n2 on
		lease n2 take VI_1
		peer n2 state=MASTER holds guards token=1 priority=200
		advert n2 200
		run 5s
		lease n2 off
		peer n2 silent
		run `
	for after, want := range map[string]string{
		"4s": "stopped: the services may still be running on the previous holder, and will start on this node in 500 ms at the latest",
		"9s": "running",
	} {
		if s := scene(t, dead+after).Claims[0]; s.Phase != status.Held || s.Guards != want {
			t.Errorf("after %s: %s, guards %q, want %q", after, s.Phase, s.Guards, want)
		}
	}
}

// TestServiceThatFailsSaysWhy: the problem names the reason also while the service is being started once more. An operator who
// pauses it and starts it by hand is not told that it does not run.
func TestServiceThatFailsSaysWhy(t *testing.T) {
	const fails = `node mode=lease peers=n2 guarded
		start
		peer n2
		slow start 900ms
		fail start port 80 is in use by apache2 (process 7)
		run 10s
		`
	for _, row := range []struct {
		then, want string
		level      health.Verdict
	}{
		{"run 1ms", "is down (port 80 is in use by apache2", health.Down},
		{"run 500ms", "is down (port 80 is in use by apache2", health.Down},
		{"run 1s", "is down (port 80 is in use by apache2", health.Down},
		{"run 1500ms", "is down (port 80 is in use by apache2", health.Down},
		{"pause VI_1 1h\nrun 2s", "paused by an operator, and are stopped or unhealthy", health.Down},
		{"pause VI_1 1h\nrun 2s\nmended", "paused by an operator, so solovip does not monitor or restart them", health.Degraded},
		{"pause VI_1 1h\nrun 2s\nmended\nended", "paused by an operator, and are stopped or unhealthy", health.Down},
		{"pause VI_1 1h\nrun 2s\nmended\nended\nmended", "paused by an operator, so solovip does not monitor or restart them", health.Degraded},
	} {
		if p := scene(t, fails+row.then).Problems[0]; !strings.Contains(p.Text, row.want) || p.Level != row.level {
			t.Errorf("%s: %v, %s; want %v, %s", row.then, p.Level, p.Text, row.level, row.want)
		}
	}
}

// TestMissingGuardIsNamed: a guard with run_on always is no part of what the nodes compare for safety. Still a node that lacks it
// would take over with nobody to look after its service.
func TestMissingGuardIsNamed(t *testing.T) {
	got := scene(t, "node mode=lease peers=n2\n"+holderScene+"\npeer n2 always\nrun 1s")
	const want = "is missing a guard that is configured on n2"
	if len(got.Problems) != 1 || got.Problems[0].Kind != health.FilesDiffer || !strings.Contains(got.Problems[0].Text, want) {
		t.Errorf("%+v", got.Problems)
	}
	if got := scene(t, "node mode=lease peers=n2 always\n"+spareScene+"\npeer n2 always\nrun 1s"); got.Verdict != health.OK {
		t.Errorf("both have it: %+v", got.Problems)
	}
}

// TestEachOutageIsLogged: the log sums up a service that fails again and again, but not the first failure after it has run well.
func TestEachOutageIsLogged(t *testing.T) {
	var s scriptRun
	summedUp := func(commands string) bool {
		t.Helper()
		for line := range strings.SplitSeq(commands, "\n") {
			if err := s.command(line); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		}
		for _, a := range s.w.node.Step(s.w.now, GuardsDone{Claim: "VI_1", On: true, Err: errors.New("it has ended")}) {
			if told, is := a.(Tell); is && told.Level == Warning {
				return told.Often
			}
		}
		t.Fatal("nothing is logged")
		return false
	}
	const running = "node mode=lease peers=n2 guarded\n" + holderScene + "\nended\nrun "
	if !summedUp(running + "5s") {
		t.Error("a second failure at once is not summed up")
	}
	if s = (scriptRun{}); summedUp(running + "40s") {
		t.Error("a failure after 40 s is summed up")
	}
}

// TestAdvertsAloneNameTheWayOut starts a node while the other one is off, and somebody sends adverts in its name.
func TestAdvertsAloneNameTheWayOut(t *testing.T) {
	const forged = "node mode=quorum peers=n2 witnesses=w1\npeer n2 silent\nstart\npeer w1\nadvert n2 255\nrun 10s"
	named := func(p health.Problem) bool { return p.Member == "n2" && strings.HasSuffix(p.Next, "solovip take VI_1") }
	if s := scene(t, forged); !slices.ContainsFunc(s.Problems, named) {
		t.Errorf("no problem names `solovip take`: %+v", s.Problems)
	}
	if s := scene(t, forged+"\ntake VI_1 n2 10.0.0.50\nrun 5s"); s.Claims[0].Phase != status.Held {
		t.Errorf("the claim is not held after `solovip take`: %+v", s.Claims[0])
	}
}
