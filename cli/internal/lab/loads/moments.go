package loads

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// The schedule of the part archived-moments. Most moments are far from a backup.
const (
	archiveEvery = 40 * time.Second
	archiveLag   = 2 * time.Second
)

// momentLoad notes the digests that the replicas of its machine report, and later restores the
// machine to those moments.
type momentLoad struct {
	machine *whole.Machine
	seen    []core.GroupStatus
	copies  int

	archive string // the directory of the archived log; empty: there is none
	isDown  bool   // a file has its place
}

func moments() []whole.Part {
	l := new(momentLoad)
	return []whole.Part{{
		Name: "moments", Kind: whole.Work, Odds: 20,
		OnlyBecause: "its subject is a command of the operator",
		Needs:       []whole.Trait{whole.Kept, whole.DefaultLimits, whole.LargeDisks},
		Prepare:     func(w *whole.World) { l.machine = w.Place("moments", rules.Script(1)) },
		Configure: func(_ *whole.World, c *server.Config) {
			c.SnapshotEntries = cmp.Or(c.SnapshotEntries, 40) // or the store would have every entry
		},
		Start: l.start,
		Strikes: []whole.Strike{
			{Name: "restore a moment", Weight: 15, Begin: l.strike},
		},
	}, {
		Name: "archived-moments", Kind: whole.Fault, Odds: 16, Requires: []string{"moments"},
		Claims: []string{whole.Destination}, Causes: []string{"archive_lags", "backup_fails"},
		Configure: func(w *whole.World, c *server.Config) {
			if l.archive == "" {
				l.archive = filepath.Join(w.Dir, "archive")
				w.Check(os.MkdirAll(l.archive, 0o700))
			}
			c.Backup = &archive.Schedule{
				Bucket: archive.Dir(l.archive), Every: archiveEvery, LogLag: archiveLag,
			}
		},
		Strikes: []whole.Strike{{Name: "break the archive", Weight: 10, Begin: l.breakArchive}},
	}}
}

func (l *momentLoad) start(w *whole.World) whole.Load {
	clients := rules.StartWriter(w.Create(l.machine), w.Truth, l.machine.Name)
	w.Cleanup(clients.Stop)
	for range 4 {
		w.Pass(w.Between(0, 2*time.Second))
		l.look(w)
	}
	name, err := l.restore(w, l.seen[0], false)
	l.judge(w).Succeeds("without faults", err)
	dropCaller(w, name)
	return whole.Load{Tell: clients.Tell, Finish: func() []rules.Verdict {
		for range 2 {
			name, err := l.restore(w, whole.Pick(w, l.seen...), false)
			isLost := err != nil && strings.Contains(err.Error(), "covered is --") // with a disk
			l.judge(w).Holds("after faults", err == nil || isLost, "%v", err)
			dropCaller(w, name)
		}
		if l.archive != "" {
			l.finishArchive(w)
		}
		return []rules.Verdict{clients.End(true)}
	}}
}

// finishArchive restores earlier moments, which may be in a gap, and then a new one, which must be
// covered. A recovered machine has several histories, between which the command does not choose.
func (l *momentLoad) finishArchive(w *whole.World) {
	w.Pass(archiveEvery)
	earlier := []core.GroupStatus{whole.Pick(w, l.seen...), whole.Pick(w, l.seen...)}
	l.look(w)
	w.Pass(2 * archiveLag)
	for i, had := range append(earlier, l.seen[len(l.seen)-1]) {
		name, err := l.restore(w, had, true)
		text := strings.ToLower(fmt.Sprint(err))
		isRefused := i < len(earlier) && strings.Contains(text, "covered is --") ||
			strings.Contains(text, "recovered one counts as new")
		l.judge(w).Holds("from the archive", err == nil || isRefused, "%v", err)
		dropCaller(w, name)
	}
}

// breakArchive replaces the directory of the archive by a file, until the end of the round.
func (l *momentLoad) breakArchive(w *whole.World) bool {
	if l.isDown {
		return false
	}
	l.isDown = true
	w.Tell("break the archive")
	w.Pass(0)
	w.Check(os.Rename(l.archive, l.archive+".away"))
	w.Check(os.WriteFile(l.archive, nil, 0o600))
	l.look(w)
	w.OnHeal(func() {
		for _, id := range w.IDs() {
			w.Host(id).Resume() // or look would wait for a node that already counts as healed
		}
		l.look(w)
		w.Pass(0)
		w.Check(os.Remove(l.archive))
		w.Check(os.Rename(l.archive+".away", l.archive))
		l.isDown = false
	})
	return true
}

func (l *momentLoad) judge(w *whole.World) *rules.Judge {
	return w.Judge("moments", "A restore to a moment gives the state that the replicas had then, by "+
		"its digest, or is refused with the ranges that are covered.")
}

// look notes the state of each replica that answers.
func (l *momentLoad) look(w *whole.World) {
	for _, id := range w.IDs() {
		g, ok := w.Replica(id, l.machine.Name)
		if ok && g.Digest != 0 && g.AppliedTime != 0 && g.Quarantined == nil && g.Installed != 0 {
			l.seen = append(l.seen, g)
		}
	}
}

// strike restores a moment among the faults of the round, for which the command may fail.
func (l *momentLoad) strike(w *whole.World) bool {
	w.Unsettle("restore a moment")
	l.look(w)
	name, _ := l.restore(w, whole.Pick(w, l.seen...), l.archive != "" && w.Rand.IntN(2) == 0)
	w.AfterHeal(func() {
		w.Rest() // a creation that has timed out may still succeed
		dropCaller(w, name)
	})
	return true
}

// restore restores the state that a replica had, by its index or its time, as a new machine.
func (l *momentLoad) restore(
	w *whole.World, had core.GroupStatus, isArchived bool,
) (name string, _ error) {
	l.copies++
	name = fmt.Sprint("moment", l.copies)
	m := moment.Moment{Before: had.AppliedIndex + 1}
	if w.Rand.IntN(3) == 0 {
		m = moment.Moment{At: time.Unix(0, had.AppliedTime)}
	}
	words := fmt.Sprint("machine restore --output json ", name, " --of ", l.machine.Name, " ", m)
	args := append(strings.Fields(words), "--unverified") // this load compares the digests itself
	if isArchived {
		words, args = words+" from the archive", append(args, "file://"+filepath.ToSlash(l.archive))
	}
	out, err := w.Operate(whole.Patience, args...)
	w.Note("  %s: %.400v", words, err)
	if err != nil {
		return name, err
	}
	var got struct {
		Index  core.Index
		Time   time.Time
		Digest uint64 `json:",string"`
	}
	w.Check(json.Unmarshal([]byte(out), &got))
	j := l.judge(w)
	j.Holds("times", got.Time.UnixNano() == had.AppliedTime, "%v gives the time %v, want %s", m,
		got.Time, moment.Format(had.AppliedTime))
	if m.Before != 0 || got.Index <= had.AppliedIndex { // later entries may have the same time
		j.Holds("digests", got.Index == had.AppliedIndex && got.Digest == had.Digest,
			"%v gives the digest %d at %d, want %d at %d", m, got.Digest, got.Index, had.Digest,
			had.AppliedIndex)
	}
	return name, nil
}
