package loads

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// firingTime is how long a time of a schedule may wait for its run on a cluster at rest.
const firingTime = 2 * time.Second

// schedulesLoad has schedules meet outages, failures and pushes.
type schedulesLoad struct {
	machine *whole.Machine
	version int
}

// schedules returns that load. It meets only timezones: the clients of the others expect no outage
// of hours.
func schedules() []whole.Part {
	l := &schedulesLoad{version: 1}
	return []whole.Part{{
		Name: "schedules", Kind: whole.Work, Odds: 4,
		OnlyBecause: "its runs are timers, and it has no clients",
		Requires:    []string{"timezones"},
		Meets: []string{
			"timezones",
			"pebble", "bbolt", "zones", "size-limit", "crashes", "hangs", "cuts", "delays", "restarts",
			"replacements", "lost-disks", "members", "moves",
		},
		Causes: []string{
			"timers_held", "runs_given_up", "times_skipped", "function_crashes", "script_mismatch",
		},
		Prepare: func(w *whole.World) { l.machine = w.Place("schedules", rules.RotaScript(1)) },
		Start: func(w *whole.World) whole.Load {
			w.Create(l.machine)
			l.push(w)
			return whole.Load{Finish: func() []rules.Verdict {
				l.finish(w)
				return nil
			}}
		},
		Strikes: []whole.Strike{
			{Name: "a long outage", Weight: 40, AtRest: true, Begin: l.outage},
			{Name: "push other schedules", Weight: 10, AtRest: true, Begin: l.push},
		},
	}}
}

// must runs raft-client on the machine until it succeeds.
func (l *schedulesLoad) must(w *whole.World, words ...any) string {
	return w.Must(append(words, "--on-machine", l.machine.Name)...)
}

func (l *schedulesLoad) setMode(w *whole.World, mode string) {
	w.Note("the runs of schedules now %s", mode)
	l.call(w, "mode", mode)
}

// call calls a command of the machine until it succeeds.
func (l *schedulesLoad) call(w *whole.World, command string, args ...any) {
	w.Await("the command "+command, func() error {
		_, err := w.CallOn(awaitLeader(w, l.machine.Name), l.machine.Name, command, args...)
		return err
	})
}

func (l *schedulesLoad) push(w *whole.World) bool {
	l.version++
	file := filepath.Join(w.Dir, "rota.lua")
	w.Check(os.WriteFile(file, []byte(rules.RotaScript(l.version)), 0o600))
	l.call(w, "open")
	l.must(w, "script push", file)
	return true
}

// outage decides whether runs fail from now on, and kills all nodes for minutes, or for more times
// than runs are held.
func (l *schedulesLoad) outage(w *whole.World) bool {
	l.setMode(w, []string{"run", "crash", "fail"}[w.Rand.IntN(3)])
	faults.End(w, "a long outage", rules.Killed, w.IDs()...)
	w.Pass(w.Between(2*time.Minute, []time.Duration{6 * time.Minute, 4 * time.Hour}[w.Rand.IntN(2)]))
	if w.Rand.IntN(2) == 0 {
		w.AfterHeal(func() { l.push(w) })
	}
	return true
}

// finish judges all times, before and after an operator has resolved them.
func (l *schedulesLoad) finish(w *whole.World) {
	j := w.Judge("schedules", rules.SchedulesSays)
	l.setMode(w, "run")
	r, why, until := l.read(w)
	r.Check(j, until)
	for cause, isDue := range r.Causes() {
		j.Holds("findings", strings.Contains(why, cause) == isDue, "%s is due: %t, but why says %s",
			cause, isDue, why)
	}
	for _, name := range []string{"all", "once", "even"} {
		l.must(w, "timers retry --command", name)
	}
	r, _, until = l.read(w)
	r.Check(j, until)
	j.Holds("retries", !r.Causes()["timers_held"], "after timers retry: %+v", r.Timers)
	for _, name := range []string{"all", "once", "even"} {
		l.must(w, "timers drop --skipped --command", name)
	}
	r, why, _ = l.read(w)
	for cause := range r.Causes() {
		j.Holds("findings", !strings.Contains(why, cause), "after timers drop, why says %s", why)
	}
}

// ownCauses returns the causes of the findings about the machine in a report of why.
func (l *schedulesLoad) ownCauses(w *whole.World, why string) (causes string) {
	var report struct{ Findings []diagnose.Finding }
	w.Check(json.Unmarshal([]byte(why), &report))
	for _, f := range report.Findings {
		if slices.Contains(f.Machines, l.machine.Name) ||
			f.Machines == nil && l.machine.Name == core.DefaultMachine {
			causes += " " + f.Cause
		}
	}
	return causes
}

// read returns the account of the machine and the causes of its findings while no timer changes,
// and the time until which the account is complete.
func (l *schedulesLoad) read(w *whole.World) (r rules.Rota, why string, until int64) {
	var list string
	var account any
	w.Await("an account of the schedules", func() (err error) {
		until = time.Now().UnixMilli()
		w.Pass(firingTime)
		list = l.must(w, "timers list --held --skipped --output json")
		account, err = w.QueryOn(awaitLeader(w, l.machine.Name), l.machine.Name, "account")
		why, _ = w.Try("cluster why --output json") // findings may be an error
		if l.must(w, "timers list --held --skipped --output json") != list {
			return errors.New("the timers have changed meanwhile")
		}
		return err
	})
	why = l.ownCauses(w, why)
	text, err := json.Marshal(account)
	w.Check(err)
	w.Check(json.Unmarshal(text, &r))
	for line := range strings.Lines(list) {
		var t rules.RotaTimer
		w.Check(json.Unmarshal([]byte(line), &t))
		r.Timers = append(r.Timers, t)
	}
	return r, why, until
}
