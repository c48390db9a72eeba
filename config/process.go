package config

import (
	"math"
	"slices"
	"time"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/host/processes"
)

// TrackProcess is a vrrp_track_process: the number of running processes that match a pattern
// changes the priority of instances.
type TrackProcess struct {
	Name      string
	Pattern   processes.Pattern
	Weight    int           // -254..254; 0: with too few or too many processes the instance is in FAULT
	Reverse   bool          // weight W reverse
	Least     int           // quorum; default 1, and 0 with quorum_max 0
	Most      int           // quorum_max; default: any number
	UpDelay   time.Duration // fork_delay: how long there must be enough processes before that counts
	DownDelay time.Duration // terminate_delay: how long there may be too few processes before that counts
	Pos       syntax.Pos
}

// maxProcessDelay is the limit for the delays of a vrrp_track_process, as in keepalived.
const maxProcessDelay = time.Hour

// readProcess reads a vrrp_track_process.
func (l *loader) readProcess(block *syntax.Node) {
	name := block.Args()[0]
	if slices.ContainsFunc(l.cfg.TrackProcesses, func(p TrackProcess) bool { return p.Name == name.Text }) {
		l.Advise(name, "rename one of the two, or remove it", "vrrp_track_process %s is defined twice: the first one is used", quote(name.Text))
		return
	}
	p := TrackProcess{Name: name.Text, Least: -1, Most: math.MaxInt, Pos: name.Pos}
	var command syntax.Word
	for _, n := range l.Good(block) {
		if n.Keyword() == "process" {
			command = n.Args()[0]
			p.Pattern.Command, p.Pattern.Args = command.Text, nil
			for _, w := range n.Args()[1:] {
				p.Pattern.Args = append(p.Pattern.Args, w.Text)
			}
			continue
		}
		l.processKeyword(&p, n)
	}
	if p.Least < 0 {
		p.Least = min(1, p.Most)
	}
	switch {
	case p.Pattern.Command == "":
		l.Warn(name, `add the line "process NAME" with the name of the program`,
			"vrrp_track_process %s does not specify a process: keepalived ignores the block", quote(name.Text))
		return
	case p.Most < p.Least:
		l.Warn(name, "set quorum_max to at least the value of quorum",
			"quorum_max %d is less than quorum %d, so quorum_max is ignored", p.Most, p.Least)
		p.Most = math.MaxInt
	}
	if p.Pattern.ByName() && len(p.Pattern.Command) > processes.MaxName {
		l.Advise(command, "use only the first 15 characters: "+p.Pattern.Command[:processes.MaxName],
			"the kernel keeps only 15 characters of a process name, so no process will ever match %s", quote(command.Text))
	}
	l.cfg.TrackProcesses = append(l.cfg.TrackProcesses, p)
}

// processKeyword reads the keywords that say how processes are matched and counted.
func (l *loader) processKeyword(p *TrackProcess, n *syntax.Node) {
	w := n.Head()
	if len(n.Args()) > 0 {
		w = n.Args()[0]
	}
	count := func(to *int, least int) {
		if v, ok := l.Number(Warning, n.Keyword(), w, least, 65535, "it is ignored"); ok {
			*to = v
		}
	}
	delay := func(to ...*time.Duration) {
		d, ok := l.Seconds(Warning, n.Keyword(), w, time.Microsecond, maxProcessDelay, "it is ignored")
		for _, t := range to {
			if ok {
				*t = d
			}
		}
	}
	switch n.Keyword() {
	case "param_match":
		match, known := map[string]processes.Match{"initial": processes.Initial, "partial": processes.Partial}[w.Text]
		if !known {
			l.Warn(w, "use initial or partial", "unknown value %s for param_match: it is ignored", quote(w.Text))
		}
		p.Pattern.Match = match
	case "weight":
		l.Weight(n, 254, &p.Weight, &p.Reverse)
	case "quorum":
		count(&p.Least, 1)
	case "quorum_max":
		count(&p.Most, 0)
	case "delay":
		delay(&p.UpDelay, &p.DownDelay)
	case "fork_delay":
		delay(&p.UpDelay)
	case "terminate_delay":
		delay(&p.DownDelay)
	case "full_command":
		p.Pattern.Full = true
	}
}
