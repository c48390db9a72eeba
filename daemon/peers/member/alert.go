package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/report/mail"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/status"
)

// This file alerts the operators when an incident begins, changes or ends. An incident is a period in which the cluster's status has a
// lasting problem. Every member watches for incidents, and [health.Incident] decides which member sends an alert, and when.

const (
	// alertEvery is how often to check whether an alert is due.
	alertEvery = time.Second
	// alertLimit is how long the command may take.
	alertLimit = 30 * time.Second
)

// Alerts notifies the operators of incidents, by running their alert command or by mail. It works in the background.
type Alerts struct {
	File string // records which alerts were sent, so that a restart does not repeat them
	Log  *slog.Logger

	command atomic.Pointer[pager]         // nil if no alerts are configured
	told    atomic.Pointer[arbiter.Alert] // this member's last alert about the current incident; nil if there is none
	fails   atomic.Bool                   // the last alert could not be sent
	flaw    atomic.Pointer[string]        // why the command could not be started now; nil if it could
}

// pager says how alerts are sent: by a command, or by mail.
type pager struct {
	script.Script
	cluster string
	relay   *config.Mail // nil if the command is used
}

// Surroundings is what a member needs to decide on an alert: its name, the cluster's status, and what the other members have sent.
type Surroundings struct {
	Member string
	status.Judgement
	health.Others
}

// Alerted returns the last alert that this member has sent about the current incident.
func (a *Alerts) Alerted() arbiter.Alert {
	if told := a.told.Load(); told != nil {
		return *told
	}
	return arbiter.Alert{}
}

// Problems returns a problem if the last alert could not be sent, or a warning if the command could not be started now. unit is the systemd
// unit of this daemon.
func (a *Alerts) Problems(unit string) []health.Problem {
	if !a.fails.Load() {
		return a.warnings()
	}
	return []health.Problem{{ // the error is left out, because it may quote the command's arguments
		Kind: health.Unwatched, Level: health.Degraded, About: "alert",
		Text: "sending an alert failed (see `alert` in the configuration), so this node could not report the last incident",
		Next: "journalctl -u " + unit + " --grep alert",
	}}
}

// Use takes the alert command or the mail relay from the configuration.
func (a *Alerts) Use(cfg *config.Config) {
	c := cfg.Cluster
	if c == nil || len(c.Alert.Args) == 0 && !c.AlertMail {
		a.command.Store(nil)
		a.told.Store(nil)
		a.fails.Store(false)
		return
	}
	next := &pager{Script: script.Script{Args: c.Alert.Args, User: cfg.Global.ScriptUser}, cluster: c.Name}
	if c.AlertMail {
		next.relay = &cfg.Global.Mail
	}
	a.command.Store(next)
}

// Run calls look once a second, and sends the alerts that are due, until ctx ends.
func (a *Alerts) Run(ctx context.Context, look func() Surroundings) {
	go a.watchProgram(ctx) // nothing waits for this goroutine, because the program's file system may hang
	var incident health.Incident
	if err := durable.ReadJSON(a.File, &incident); err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.Log.Warn("the record of the last alert cannot be read: that alert may be sent again", "file", a.File, "err", err)
	}
	for wait.Pause(ctx, alertEvery) {
		command := a.command.Load()
		if command == nil {
			continue
		}
		now := look()
		before, known := incident, len(incident.Known)
		// A mode that allows two holders is the operator's choice, and not an incident.
		now.Problems = slices.DeleteFunc(now.Problems, func(p health.Problem) bool { return p.Kind == health.Mode })
		if tell, due := incident.Look(boottime.Now(), now.Problems, now.Others); due {
			text := now.describe(command.cluster, tell)
			told := text
			if incident.Missed != "" && tell == health.OK {
				told += "\nThe following alert could not be delivered during the incident:\n" + incident.Missed
			}
			err := a.tell(ctx, *command, now, tell, told)
			incident.Done(boottime.Now(), tell, now.Problems, text, err)
			a.fails.Store(err != nil)
			if err != nil {
				a.Log.Error("an alert cannot be sent to anybody; trying again", "verdict", tell, "err", err)
			}
		}
		a.told.Store(nil)
		if incident.Mine {
			a.told.Store(&arbiter.Alert{Told: incident.Told, Count: incident.Count})
		}
		if before.Told != incident.Told || before.Count != incident.Count || before.Mine != incident.Mine || before.Missed != incident.Missed || known != len(incident.Known) {
			a.keep(incident)
		}
	}
}

// describe returns the text of an alert.
func (now Surroundings) describe(cluster string, verdict health.Verdict) string {
	lines := []string{cluster + ": " + strings.ToUpper(verdict.String())}
	if verdict == health.OK {
		lines[0] += ": the incident is over"
	}
	for _, p := range now.Problems {
		lines = append(lines, p.String())
		switch {
		case p.Next != "" && p.Member != "":
			lines = append(lines, "  next, on "+p.Member+": "+p.Next)
		case p.Next != "":
			lines = append(lines, "  next: "+p.Next)
		}
	}
	return strings.Join(lines, "\n")
}

// tell sends the mail, or runs the command, which gets the incident in its environment.
func (a *Alerts) tell(ctx context.Context, command pager, now Surroundings, verdict health.Verdict, text string) error {
	if command.relay != nil {
		a.Log.Info("sending an alert about the cluster's status", "verdict", verdict, "relay", command.relay.Relay)
		subject, _, _ := strings.Cut(text, "\n")
		return mail.SendNow(ctx, *command.relay, subject, text)
	}
	object, err := json.Marshal(struct {
		Cluster string           `json:"cluster"`
		Member  string           `json:"member"`
		Verdict health.Verdict   `json:"verdict"`
		Problem []health.Problem `json:"problems"`
	}{command.cluster, now.Member, verdict, now.Problems})
	if err != nil {
		return fmt.Errorf("cannot encode the incident as JSON for the alert command: %w", err)
	}
	text = strings.ReplaceAll(text, "\x00", " ") // an environment variable cannot contain NUL
	command.Env = []string{"SOLOVIP_VERDICT=" + verdict.String(), "SOLOVIP_TEXT=" + text, "SOLOVIP_JSON=" + string(object)}
	a.Log.Info("sending an alert about the cluster's status", "verdict", verdict, "command", command.Args[0])
	return command.Run(ctx, alertLimit)
}

func (a *Alerts) keep(incident health.Incident) {
	if err := durable.ReplaceJSON(a.File, incident, 0o600); err != nil {
		a.Log.Warn("the record of an alert cannot be stored: after a restart that alert is sent again", "err", err)
	}
}
