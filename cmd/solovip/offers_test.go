package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/state/records"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/internal/testing/release"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

// TestOffersCommands takes the commands from the program's own description of them. Hidden flags count: keepalived's command
// lines have them.
func TestOffersCommands(t *testing.T) {
	o := release.Offers{}
	offerCommands(o, "solovip", newApp(io.Discard, io.Discard).Commands)
	o.Check(t, "commands")
}

func offerCommands(o release.Offers, parent string, commands []*cli.Command) {
	for _, c := range commands {
		if c.Hidden {
			continue
		}
		for _, word := range c.Names() {
			name := parent + " " + word
			o.Add(name, argumentTraits(c.ArgsUsage)...)
			for _, f := range c.Flags {
				offerFlag(o, name, f)
			}
			offerCommands(o, name, c.Subcommands)
		}
	}
}

// argumentTraits says how many arguments checkArguments lets pass, and which.
func argumentTraits(usage string) (traits []string) {
	wanted := strings.Fields(usage)
	for i, w := range wanted {
		if strings.HasPrefix(w, "[") {
			traits = append(traits, fmt.Sprintf("takes %d", i))
		}
		if strings.Contains(w, "...") {
			traits = append(traits, "takes more")
		}
		if w == strings.ToLower(w) {
			for word := range strings.SplitSeq(w, "|") {
				traits = append(traits, fmt.Sprintf("argument %d may be %s", i+1, word))
			}
		}
	}
	return append(traits, fmt.Sprintf("takes %d", len(wanted)))
}

func offerFlag(o release.Offers, command string, f cli.Flag) {
	spelled := func(name string) string { return "--"[:min(2, len(name))] + name }
	v := reflect.ValueOf(f).Elem()
	kind := v.FieldByName("Value").Type().String()
	traits := []string{strings.ToLower(kind[strings.LastIndex(kind, ".")+1:])}
	name := command + " " + spelled(f.Names()[0])
	if name != "solovip lab run --jobs" { // its default depends on the machine
		traits = append(traits, fmt.Sprintf("default %q", fmt.Sprint(v.FieldByName("Value"))))
	}
	if !v.FieldByName("Required").Bool() {
		traits = append(traits, "optional")
	}
	for _, variable := range f.(cli.DocGenerationFlag).GetEnvVars() {
		traits = append(traits, "from $"+variable)
	}
	for _, alias := range f.Names() {
		o.Add(name, "spelled "+spelled(alias))
	}
	o.Add(name, traits...)
}

// TestOffersExitCodes runs the program in each situation that has a code.
func TestOffersExitCodes(t *testing.T) {
	needs.CleanCheck(t)
	o := release.Offers{}
	try := func(situation, commands string, more ...string) {
		for command := range strings.SplitSeq(commands, ", ") {
			code, _, _ := solovip(t, append(strings.Fields(command), more...)...)
			o.Add(command+": "+situation, fmt.Sprint("exits with ", code))
		}
	}
	const judging = "status, status --json, fence status, fence status --json, status --alive"
	for verdict := health.OK; verdict <= health.TwoHolders; verdict++ {
		problem := health.Problem{Level: verdict, Text: "a fault"}
		node, _ := serve(t, lease(problem))
		try("the verdict of a node is "+verdict.String(), judging+", status --ready, explain, fence why", "--run-dir", node)
		witness, cluster := t.TempDir(), control.WitnessCluster{Name: "edge"}
		if verdict != health.OK {
			cluster.Problems = []health.Problem{problem}
		}
		serveAs(t, control.WitnessDir(witness), control.Server{Witness: func() control.WitnessSnapshot {
			return control.WitnessSnapshot{Clusters: []control.WitnessCluster{cluster}}
		}})
		try("the verdict of a witness is "+verdict.String(), judging, "--run-dir", witness)
	}

	const orders = "handover VI_1 --yes, standby on --yes, fence now VI_1 --yes, fence clear VI_1"
	snap := lease().Load()
	snap.Claims[0].Next = []status.Candidate{{Name: "lb01", Barred: "eth0 is down"}}
	refusing, no := t.TempDir(), func(context.Context, string) (string, error) { return "", errors.New("no") }
	serveAs(t, refusing, control.Server{
		Snapshot: func() status.Snapshot { return *snap }, Fence: no, ClearFence: no,
		Handover: func(ctx context.Context, _, _ string) (string, error) { return no(ctx, "") },
		Standby:  func(ctx context.Context, _ bool) (string, error) { return no(ctx, "") },
	})
	try("the node refuses", orders, "--run-dir", refusing)
	try("the node could not take a claim", "status --ready", "--run-dir", refusing)
	try("there is no such claim", "explain other, fence why other", "--run-dir", refusing)
	try("no daemon runs", judging+", status --ready, explain, lvs list, "+orders, "--run-dir", t.TempDir())
	try("nothing has happened", "events, fence history", "--state-dir", t.TempDir())
	try("all is well", "version, --help, lab list")
	try("a mistake in the command line", "fly, status --fly, status fly, standby, lab run fly")

	conf := func(text string) string {
		file := filepath.Join(t.TempDir(), "solovip.conf")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	const checks = "config check, config check --strict, node -t -f"
	const sound = "global_defs {\ndynamic_interfaces\n}\nvrrp_instance VI_1 {\ninterface later0\nvirtual_router_id 1\nvirtual_ipaddress {\n192.0.2.100\n}\n}\n"
	try("all is well", checks, conf(sound))
	try("the file has warnings", checks, conf(sound+"include_check\n"))
	try("the file has errors", checks, conf(sound+"cluster edge {\nfly\n}\n"))
	try("the file is missing", checks, filepath.Join(t.TempDir(), "missing"))
	o.Check(t, "exit-codes")
}

// filled returns a value in which no field is empty, so that its JSON has them all.
func filled[T any]() (v T) {
	fill(reflect.ValueOf(&v).Elem())
	return v
}

func fill(v reflect.Value) {
	samples := map[reflect.Type]any{
		reflect.TypeFor[time.Time]():      time.Unix(1e9, 0),
		reflect.TypeFor[netip.Addr]():     netip.MustParseAddr("192.0.2.1"),
		reflect.TypeFor[netip.AddrPort](): netip.MustParseAddrPort("192.0.2.1:80"),
		reflect.TypeFor[netip.Prefix]():   netip.MustParsePrefix("192.0.2.0/24"),
	}
	switch sample, known := samples[v.Type()]; {
	case v.Kind() == reflect.Struct && !known:
		for _, field := range v.Fields() {
			fill(field)
		}
	case !v.CanSet():
	case known:
		v.Set(reflect.ValueOf(sample))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case v.Kind() == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case v.Kind() == reflect.String:
		v.SetString("KEY")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(0.5)
	}
}

// TestOffersJSON reads what the commands print when the daemons and the files have something to say in every field.
func TestOffersJSON(t *testing.T) {
	node, broken, witness, events, fencings := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	serveAs(t, node, control.Server{Snapshot: filled[status.Snapshot]})
	serveAs(t, control.LVSDir(node), control.Server{LVS: filled[lvs.Snapshot]})
	serveAs(t, broken, control.Server{Snapshot: filled[status.Snapshot]})
	serveAs(t, control.LVSDir(broken), control.Server{})
	serveAs(t, control.WitnessDir(witness), control.Server{Witness: filled[control.WitnessSnapshot]})
	noteEvents(t, events, filled[status.Event]())
	l := ledger.New(ledger.Config{Dir: records.LedgerDir(fencings)}, &ledger.History{})
	if err := errors.Join(l.Append(filled[fencing.Record]()), l.Close()); err != nil {
		t.Fatal(err)
	}
	o := release.Offers{}
	for _, c := range []struct{ command, where, flag, dir string }{
		{"status", "", "--run-dir", node},
		{"status", "", "--run-dir", broken},
		{"fence status", "", "--run-dir", node},
		{"fence why", "", "--run-dir", node},
		{"explain", "", "--run-dir", node},
		{"lvs list", "", "--run-dir", node},
		{"status", " on a witness", "--run-dir", witness},
		{"fence status", " on a witness", "--run-dir", witness},
		{"events", "", "--state-dir", events},
		{"fence history", "", "--state-dir", fencings},
	} {
		_, out, errOut := solovip(t, append(strings.Fields(c.command), "--json", c.flag, c.dir)...)
		if err := o.AddDocument(c.command+" --json"+c.where, out); err != nil {
			t.Fatalf("%v: %s", err, errOut)
		}
	}
	// A document does not show which fields are never left out. For the other commands the API's record has that.
	o.AddType("an event", status.Event{})
	o.AddType("a fencing", fencing.Record{})
	o.Check(t, "json-commands")
}
