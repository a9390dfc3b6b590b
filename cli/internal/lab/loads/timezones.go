package loads

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

const timeZonesSays = "Zone rules that were acknowledged stay in force on every replica, and a " +
	"schedule runs once in each local minute, whatever the rules do to the clock."

// The zone that the releases of the load change, and its real offset in seconds.
const shiftedZone, realOffset = "Asia/Tokyo", 9 * 3600

// clockScript has its version as a parameter. Each run records a clockRun.
const clockScript = `local time, zone = library("time", 2), "` + shiftedZone + `"
local runs = state.map("runs")
return {
  name = "clock", version = %d,
  commands = { nothing = function() end },
  queries = {
    offset = function() return time.date(0, zone).offset / 1000 end,
    runs = function()
      local all = {}
      for i = 1, runs:len() do all[i] = runs:get(i) end
      return all
    end,
  },
  internal = { tick = function(due)
    runs:set(runs:len() + 1, { due = due, ran = ctx.time(), offset = time.date(due, zone).offset })
  end },
  schedules = { tick = { "* * * * *", zone = zone } },
}`

// clockRun is a run of clockScript. The fields are in milliseconds.
type clockRun struct{ Due, Ran, Offset int64 }

// zoneUpdates installs releases that move the clock of a zone by less than a minute.
type zoneUpdates struct {
	machine  *whole.Machine
	judge    *rules.Judge
	releases int    // that were written
	dir      string // of the newest
	offset   int32  // of the newest
	version  int    // of the last script that was pushed

	updates [][2]int64 // when each update began and was acknowledged, in milliseconds
}

// timeZones brings new zone rules to a machine with a schedule.
func timeZones() []whole.Part {
	l := &zoneUpdates{offset: realOffset, version: 1}
	return []whole.Part{{
		Name: "timezones", Kind: whole.Work, Odds: 12,
		OnlyBecause: "only an operator installs zone rules",
		Needs:       []whole.Trait{whole.Kept, whole.ExactClocks},
		Causes:      []string{"times_skipped", "timezones_old"}, // the second depends on the host
		Prepare: func(w *whole.World) {
			l.machine = w.PlaceNamed("timezones", fmt.Sprintf(clockScript, l.version))
		},
		Start: func(w *whole.World) whole.Load {
			l.judge = w.Judge("timezones", timeZonesSays)
			w.Create(l.machine)
			return whole.Load{Finish: func() []rules.Verdict {
				l.finish(w)
				return nil
			}}
		},
		Strikes: []whole.Strike{
			{Name: "install new zone rules", Weight: 20, Begin: l.update},
			{Name: "push and roll back beside zone rules", Weight: 5, Begin: l.push},
		},
	}}
}

// update installs the next release. If that fails, it is repeated after the faults.
func (l *zoneUpdates) update(w *whole.World) bool {
	if w.Truth.LacksRoom() {
		return false
	}
	l.releases++
	l.dir = filepath.Join(w.Dir, fmt.Sprint("zoneinfo", l.releases))
	l.offset = realOffset + w.Rand.Int32N(60)
	release := fmt.Sprint(3000+l.releases, "a")
	w.Check(zoneinfo.WriteFixed(l.dir, release, map[string]int32{shiftedZone: l.offset}))
	began := time.Now().UnixMilli()
	end := func() { l.updates = append(l.updates, [2]int64{began, time.Now().UnixMilli()}) }
	if _, err := w.Try("timezones update", l.dir, "--on-machine", l.machine.Name); err != nil {
		w.AfterHeal(func() {
			w.Must("timezones update", l.dir, "--on-machine", l.machine.Name)
			end()
		})
		return true
	}
	end()
	if out, err := w.Try("query offset --on-machine", l.machine.Name); err == nil {
		l.checkOffset("updates", out)
	}
	return true
}

func (l *zoneUpdates) checkOffset(kind, out string) {
	l.judge.Holds(kind, strings.TrimSpace(out) == fmt.Sprint(l.offset),
		"the offset is %s after release %d, want %d", strings.TrimSpace(out), l.releases, l.offset)
}

// push pushes a new version, and sometimes returns from it. Either may fail.
func (l *zoneUpdates) push(w *whole.World) bool {
	file := filepath.Join(w.Dir, "clock.lua")
	w.Check(os.WriteFile(file, fmt.Appendf(nil, clockScript, l.version+1), 0o600))
	if _, err := w.Try("script push", file, "--on-machine", l.machine.Name); err != nil {
		return true // the next push repeats it, since none may skip a version
	}
	l.version++
	if w.Rand.IntN(2) == 0 {
		_, _ = w.Try("script rollback --on-machine", l.machine.Name) // the story has the outcome
	}
	return true
}

// finish checks the rules of each node, and the runs. It waits for the run that follows the last
// update.
func (l *zoneUpdates) finish(w *whole.World) {
	w.Pass(2 * time.Minute)
	for _, id := range w.IDs() {
		w.Await(fmt.Sprint("the offset at node ", id), func() error {
			offset, err := w.QueryOn(id, l.machine.Name, "offset")
			if err == nil {
				l.checkOffset("nodes", fmt.Sprint(offset))
			}
			return err
		})
	}
	var runs []clockRun
	w.Check(json.Unmarshal([]byte(w.Must("query runs --on-machine", l.machine.Name)), &runs))
	l.judge.Holds("seeds with runs", len(runs) > 0, "the schedule has never run")
	const minute = 60_000
	want := int64(0) // the local time of the next run; zero: not known
	for i, run := range runs {
		local := run.Due + run.Offset
		// A run that is due at an update keeps the time that the former rules gave it.
		if !slices.ContainsFunc(l.updates, run.isDueWithin) {
			want = cmp.Or(want, local-local%minute)
			l.judge.Holds("runs", local == want, "run %d is at the local time %d, want %d; all: %v", i+1,
				local, want, runs)
		}
		if want != 0 { // the times that pass while a run is late are skipped
			want = max(want+minute, ((run.Ran+run.Offset)/minute+1)*minute)
		}
	}
}

func (r clockRun) isDueWithin(span [2]int64) bool { return r.Due <= span[1] && span[0] <= r.Ran }
