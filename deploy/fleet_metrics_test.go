package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// scrapedHost is a member of a cluster that is called main, with the nodes lb01 and lb02 and the instance VI_1.
type scrapedHost struct {
	name, peer string // no peer: a witness
	id, nodes  string // no nodes: a release without the info metrics
	mode       string
	verdict    string
	problem    string // its kind
	off        bool

	held, holders, heard, ready, realServer int
}

type scrapedPair struct{ holder, backup, witness scrapedHost }

func healthyPair(id, nodes string) *scrapedPair {
	well := scrapedHost{id: id, nodes: nodes, mode: "lease", verdict: "ok", holders: 1, heard: 1, ready: 1, realServer: 1}
	p := &scrapedPair{well, well, well}
	p.holder.name, p.holder.peer = "lb01", "lb02"
	p.backup.name, p.backup.peer = "lb02", "lb01"
	p.holder.held = 1
	return p
}

func (p *scrapedPair) onNodes(change func(*scrapedHost)) {
	change(&p.holder)
	change(&p.backup)
}

// split makes two holders that know nothing of each other.
func (p *scrapedPair) split() {
	p.onNodes(func(h *scrapedHost) { h.held, h.heard, h.verdict = 1, 0, "degraded" })
}

// series returns the input for promtool.
func (h scrapedHost) series(instance int) (all []any) {
	put := func(name string, value int, labels string, args ...any) {
		series := fmt.Sprintf(`%s{job="solovip", instance="%d", %s}`, name, instance, fmt.Sprintf(labels, args...))
		all = append(all, map[string]string{"series": series, "values": fmt.Sprint(value, "x5")})
	}
	if h.off {
		put("up", 0, "")
		return all
	}
	put("up", 1, "")
	cluster := `cluster="main"`
	info := "solovip_cluster_info"
	if h.peer == "" {
		cluster += fmt.Sprintf(", id=%q", h.id)
		info = "solovip_witness_cluster_info"
	} else {
		put("solovip_node_info", 1, "%s, node=%q, mode=%q", cluster, h.name, h.mode)
		put("solovip_peer_heard", h.heard, "%s, peer=%q", cluster, h.peer)
		put("solovip_claim_held", h.held, `%s, claim="VI_1"`, cluster)
		put("solovip_claim_holders", h.holders, `%s, claim="VI_1"`, cluster)
		put("solovip_failover_ready", h.ready, "%s", cluster)
		put("solovip_real_server_up", h.realServer, `%s, virtual_server="fwmark 1", real_server="10.9.0.1:80"`, cluster)
	}
	put("solovip_verdict", 1, "%s, verdict=%q", cluster, h.verdict)
	if h.problem != "" {
		put("solovip_problem", 1, "%s, kind=%q, level=%q", cluster, h.problem, h.verdict)
	}
	if h.nodes != "" {
		put(info, 1, `cluster="main", id=%q, nodes=%q`, h.id, h.nodes)
	}
	return all
}

// The values of the dashboard's first tile.
const (
	tileOK = iota
	tileDegraded
	tileUnsafe
	tileNoAnswer
	tileDown
)

// fleetStates are states of a pair beside a healthy one, which has the ID b and the nodes B.
var fleetStates = []struct {
	name   string
	alerts string
	tile   int
	change func(*scrapedPair)
}{
	{"healthy", "", tileOK, func(*scrapedPair) {}},
	{"the same key", "", tileOK, func(p *scrapedPair) { *p = *healthyPair("b", "A") }},
	{"the same addresses", "", tileOK, func(p *scrapedPair) { *p = *healthyPair("a", "B") }},
	{"an old pair", "", tileOK, func(p *scrapedPair) { *p = *healthyPair("a", "") }},
	{"an old holder", "", tileOK, func(p *scrapedPair) { p.holder.nodes = "" }},
	{"an old backup", "", tileOK, func(p *scrapedPair) { p.backup.nodes = "" }},
	{"two holders", "TwoHolders", tileDegraded, (*scrapedPair).split},
	{"two holders, one old", "TwoHolders", tileDegraded, func(p *scrapedPair) {
		p.split()
		p.backup.nodes = ""
	}},
	{"two holders, both old", "TwoHolders", tileDegraded, func(p *scrapedPair) {
		*p = *healthyPair("a", "")
		p.split()
	}},
	{"two holders, two keys", "TwoHolders", tileDegraded, func(p *scrapedPair) {
		p.split()
		p.backup.id = "c"
	}},
	{"two holders, two lists", "TwoHolders", tileDegraded, func(p *scrapedPair) {
		p.split()
		p.backup.nodes = "C"
	}},
	{"no holder", "NobodyHolds", tileDown, func(p *scrapedPair) {
		p.onNodes(func(h *scrapedHost) { h.held, h.holders, h.verdict = 0, 0, "down" })
		p.holder.problem = "no-holder"
	}},
	{"both nodes are off", "NobodyHolds Down", tileDown, func(p *scrapedPair) {
		p.onNodes(func(h *scrapedHost) { h.off = true })
		p.witness.verdict, p.witness.problem = "down", "no-holder"
	}},
	{"all are off", "Down", tileNoAnswer, func(p *scrapedPair) {
		p.onNodes(func(h *scrapedHost) { h.off = true })
		p.witness.off = true
	}},
	{"the service is dead", "ServiceDown NoFailover", tileDown, func(p *scrapedPair) {
		p.onNodes(func(h *scrapedHost) { h.ready, h.verdict, h.problem = 0, "down", "service" })
	}},
	{"a real server is down", "RealServerDown", tileOK, func(p *scrapedPair) {
		p.onNodes(func(h *scrapedHost) { h.realServer = 0 })
	}},
	{"mode veto", "", tileUnsafe, func(p *scrapedPair) {
		p.onNodes(func(h *scrapedHost) { h.mode, h.verdict, h.problem = "veto", "unsafe", "mode" })
	}},
}

// TestClustersOfOneName: in the alerts and on the dashboard, a healthy pair neither causes nor hides a fault of another.
func TestClustersOfOneName(t *testing.T) {
	query := map[string]string{}
	for _, p := range panels(t) {
		query[p.Title] = strings.ReplaceAll(p.Targets[0].Expr, "$cluster", ".*")
	}
	verdict, twoHolders := query["Worst verdict"], query["Resource groups with two holders"]
	sample := func(labels string, value int) any { return map[string]any{"labels": labels, "value": value} }
	gives := func(expr string, samples ...any) any {
		return map[string]any{"expr": expr, "eval_time": "20m", "exp_samples": samples}
	}
	tests := []any{map[string]any{"name": "nothing is scraped", "interval": "5m", "promql_expr_test": []any{
		gives(verdict, sample("{}", tileNoAnswer)), gives(twoHolders), gives(query["Hosts that do not answer"]),
	}}}
	for _, state := range fleetStates {
		a, b := healthyPair("a", "A"), healthyPair("b", "B")
		state.change(a)
		var series, alerts []any
		for i, h := range []scrapedHost{a.holder, a.backup, a.witness, b.holder, b.backup, b.witness} {
			series = append(series, h.series(i)...)
		}
		for name := range strings.FieldsSeq(state.alerts) {
			alerts = append(alerts, sample(`{alertname="Solovip`+name+`"}`, 1))
		}
		hasRows := 0
		if state.tile >= tileUnsafe {
			hasRows = 1
		}
		tests = append(tests, map[string]any{"name": state.name, "interval": "5m", "input_series": series, "promql_expr_test": []any{
			gives(`group by (alertname) (ALERTS{alertstate="firing"})`, alerts...),
			gives(`ALERTS{nodes="B"}`),
			gives(verdict, sample("{}", state.tile)),
			gives("sgn("+twoHolders+")", sample("{}", strings.Count(state.alerts, "TwoHolders"))),
			gives(query["Real servers that are down"], sample("{}", strings.Count(state.alerts, "RealServerDown"))),
			gives("sgn(count("+query["What is broken"]+")) or vector(0)", sample("{}", hasRows)),
		}})
	}
	rules, err := filepath.Abs("prometheus/rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(map[string]any{"rule_files": []string{rules}, "evaluation_interval": "5m", "tests": tests}) // JSON is YAML, too
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "tests.yml")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "test", "rules", file)
}
