package lab

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/lab/netns"
	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
	"github.com/solovip/solovip/lab/vm"
)

// A run that changes the wall clock must not change this host's. So it is played in a virtual
// machine, by the same binary, which reports its observations to this process, one a line.

// Paths in the machine.
const (
	guestSolovip = "/lab/solovip"
	guestLab     = "/lab/lab"
	guestJob     = "/lab/job.json"
)

// machineLimit is the longest time that a run in a machine may take.
const machineLimit = 10 * time.Minute

// rarer is how many times less often the oracle observes in a machine. The machine's processor is
// emulated, so each observation takes many times as long there.
const rarer = 10

// told is one line that the machine reports; exactly one field is set.
type told struct {
	Mark   *verify.Mark  `json:"mark,omitempty"`
	Result *netns.Result `json:"result,omitempty"`
	Error  string        `json:"error,omitempty"`
}

// playInMachine plays a job like netns.Run, but in a virtual machine. If this host lacks something for
// that, the error names the remedy.
func playInMachine(ctx context.Context, job netns.Job, progress func(verify.Mark)) (netns.Result, error) {
	m, err := machineOf(job)
	if err != nil {
		return netns.Result{}, err
	}
	job.Lab, job.Rarer = guestLab, rarer
	if job.Solovip = guestLab; m.Files[guestSolovip] != "" {
		job.Solovip = guestSolovip
	}
	file, err := jobFile(job)
	if err != nil {
		return netns.Result{}, err
	}
	defer os.Remove(file)
	m.Files[guestJob] = file
	from, to := io.Pipe()
	m.Out = to
	var last told
	var hearing sync.WaitGroup
	hearing.Go(func() { last = hear(from, progress) })
	ctx, cancel := context.WithTimeout(ctx, machineLimit)
	defer cancel()
	r, err := m.Run(ctx)
	_ = to.Close() // never fails
	hearing.Wait()
	switch {
	case err != nil:
		return netns.Result{}, fmt.Errorf("cannot run the scenario in a virtual machine: %w", err)
	case last.Error != "":
		return netns.Result{}, errors.New(last.Error)
	case last.Result == nil:
		return netns.Result{}, fmt.Errorf("the virtual machine returned no result: %w",
			cmp.Or(r.Err(), errors.New("the machine shut down without reporting an error")))
	}
	return *last.Result, nil
}

// machineOf returns the machine for a job. It has the kernel modules that any scenario may need, and the
// programs that this scenario needs.
func machineOf(job netns.Job) (vm.Machine, error) {
	m := vm.Machine{
		Fast:     true,
		Modules:  []string{"bridge", "veth", "nf_tables"},
		Spare:    []string{"macvlan", "nf_conntrack", "nft_ct", "nft_numgen", "nft_reject_inet", "nft_limit", "nft_fib_inet"},
		Programs: []string{"flock"},
		Files:    map[string]string{guestLab: job.Lab},
		Command:  []string{guestLab, "lab", machineName, guestJob},
	}
	if job.Solovip != job.Lab {
		m.Files[guestSolovip] = job.Solovip
	}
	s := job.Scenario
	plays := func(step scenario.Step) bool { return step.System == scenario.Keepalived }
	for _, program := range []struct {
		needed bool
		find   func() (string, error)
	}{
		{job.System == scenario.Keepalived || s.Begin == scenario.Keepalived || slices.ContainsFunc(s.Steps, plays), netns.KeepalivedPath},
		{job.System == scenario.Lease && len(s.Named(scenario.Etcd)) > 0, netns.EtcdPath},
		{s.Web, netns.NginxPath},
	} {
		if !program.needed {
			continue
		}
		path, err := program.find()
		if err != nil {
			return vm.Machine{}, err
		}
		m.Programs = append(m.Programs, path)
	}
	if s.Web {
		m.Programs = append(m.Programs, "/bin/bash") // its health check, as people write it
	}
	return m, nil
}

// jobFile writes the job into a temporary file.
func jobFile(job netns.Job) (string, error) {
	f, err := os.CreateTemp("", "solovip-job-*.json")
	if err != nil {
		return "", fmt.Errorf("cannot create a temporary file to pass the scenario to the virtual machine: %w", err)
	}
	if err := errors.Join(json.NewEncoder(f).Encode(job), f.Close()); err != nil {
		return "", errors.Join(fmt.Errorf("cannot write the scenario file for the virtual machine: %w", err), os.Remove(f.Name()))
	}
	return f.Name(), nil
}

// hear reads the machine's reports until they end, and returns the result or the error, if there was one.
func hear(from io.Reader, progress func(verify.Mark)) (last told) {
	lines := bufio.NewReader(from)
	for {
		line, err := lines.ReadBytes('\n')
		var t told
		switch {
		case json.Unmarshal(line, &t) != nil: // not ours
		case t.Mark != nil:
			progress(*t.Mark)
		default:
			last = t
		}
		if err != nil {
			return last
		}
	}
}

// machineName is the command that a machine runs.
const machineName = "in-machine"

// machineCommand plays the job in a file, and prints its observations, one a line.
func machineCommand() *cli.Command {
	return &cli.Command{
		Name: machineName, Usage: "used internally by solovip lab", ArgsUsage: "FILE", Hidden: true,
		Action: func(c *cli.Context) error {
			text, err := os.ReadFile(c.Args().First())
			if err != nil {
				return fmt.Errorf("cannot read the scenario inside the virtual machine: %w", err)
			}
			var job netns.Job
			if err := json.Unmarshal(text, &job); err != nil {
				return fmt.Errorf("cannot read the scenario inside the virtual machine: %w", err)
			}
			tell := json.NewEncoder(c.App.Writer)
			// If the reader is gone, this machine ends, too.
			result, err := netns.Run(c.Context, job, func(m verify.Mark) { _ = tell.Encode(told{Mark: &m}) })
			if err != nil {
				return tell.Encode(told{Error: err.Error()})
			}
			return tell.Encode(told{Result: &result})
		},
	}
}
