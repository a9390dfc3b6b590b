package diagnose

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestArchiveIsComparedByIndexAndTime(t *testing.T) {
	for name, c := range map[string]struct {
		last core.Index
		time int64
		want string
	}{
		"behind":                    {9, 50, ReachFurther},
		"equal":                     {10, 50, ReachNoFurther},
		"ahead":                     {11, 60, ReachNoFurther},
		"deposed with a longer log": {12, 40, ReachFurther},
		"of 0.8, and behind":        {9, 0, ReachFurther},
		"of 0.8, with a longer log": {12, 0, ReachUnknown},
		"not open, and behind":      {0, 40, ReachFurther},
		"not open, and ahead":       {0, 60, ReachNoFurther},
	} {
		r := ReachOf("m", 1, 3, &core.GroupStatus{LastIndex: c.last, LastTime: c.time})
		r.Compare(10, 50)
		if r.Reach != c.want {
			t.Errorf("%s: got %s, want %s", name, r.Reach, c.want)
		}
	}
}

// lostMajority returns a cluster of which only node 3 is left.
func lostMajority() *hosting {
	h := hostingOf(1)
	h.kill(1)
	h.kill(2)
	for _, g := range []*core.GroupStatus{groupOf(&h.nodes[2]), &h.replica(0, 3).GroupStatus} {
		g.Leader, g.AppliedTime, g.LastTime = 0, 1e9, 1e9
	}
	return h
}

func TestRestoreComesFirstIfTheArchiveReachesFurther(t *testing.T) {
	const restore, test = "--cluster: tidelock restore file:///b ", "restore file:///b --plan"
	for name, c := range map[string]struct {
		further, seen, first string // further names a machine; "?": the archive is not read
	}{
		"default":    {"default", "the last entry of node 3 is from 1970-01-01T00:00:01", restore},
		"named":      {"m0", "the archive reaches further, to 1970-01-01T00:00:02", "machine m0 in"},
		"no further": {"", "at file:///b, the archive has no later writes", ""},
		"unread":     {"?", "the archive may reach further", test},
	} {
		h := lostMajority()
		h.schedule(3)
		v := h.view()
		if c.further != "?" {
			v.ReadArchiveWith(func(all []ArchiveReach) {
				for i, r := range all {
					if r.Machine == c.further {
						r.Time += 1e9
					}
					all[i].Compare(r.Last, r.Time)
				}
			})
		}
		_, text := adviceOn(v, "no_quorum")
		before, _, hasRecovery := strings.Cut(text, "tidelock recover DIR")
		if !hasRecovery || !strings.Contains(before, c.seen) || !strings.Contains(before, c.first) ||
			strings.Contains(before, test) != (c.first != "") ||
			strings.Contains(text, restore) != (c.first == restore) ||
			c.first == "" && strings.Contains(text, "tidelock restore") {
			t.Errorf("%s: got %s", name, text)
		}
	}
}

func TestClusterIsRestoredOnlyIfTheDefaultMachineLags(t *testing.T) {
	at := Location{URL: "file:///b"}
	all := []ArchiveReach{
		{Machine: core.DefaultMachine, Location: at, Time: 5, ArchivedTime: 5, Reach: ReachNoFurther},
		{Machine: "ahead", Location: at, Time: 9, ArchivedTime: 5, Reach: ReachNoFurther},
		{Machine: "lags", Location: at, Time: 3, ArchivedTime: 5, Reach: ReachFurther},
		{Machine: "level", Location: at, Time: 5, ArchivedTime: 5, Reach: ReachNoFurther},
		{Machine: "unsaved", Location: at, Time: 9, Reach: ReachUnknown},
	}
	const test = `^if no newer copy .*drop nothing.*: tidelock restore file:///b --plan\n`
	for reach, want := range map[string]string{
		ReachNoFurther: `then restore machine lags in .*: tidelock cluster why$`,
		ReachFurther: `then stop all nodes\nthen save .*\(ahead and unsaved\).*--save FILE\n` +
			`then move .* start the nodes .*\n.*: tidelock restore file:///b$`,
	} {
		all[0].Reach = reach
		got := strings.Join(RestoreFirst(all), "\n")
		if !regexp.MustCompile(test + want).MatchString(got) {
			t.Errorf("%s: got %s", reach, got)
		}
	}
}

func TestStepsNameTheHistoryOfAForkedArchive(t *testing.T) {
	got := strings.Join(RestoreFirst([]ArchiveReach{{
		Machine: core.DefaultMachine, Location: Location{URL: "file:///b"}, File: "file:///b/1.snap",
		Reach: ReachFurther,
	}}), "\n")
	const restore = "tidelock restore file:///b/1.snap --at latest"
	if !strings.Contains(got, restore+" --plan\n") || !strings.HasSuffix(got, restore) {
		t.Errorf("got %s", got)
	}
}

func TestArchiveMayReachFurtherWhileABackupIsLost(t *testing.T) {
	lost := &core.BackupStatus{Destination: "file:///b", Lost: "a.snap"}
	for name, lose := range map[string]func(*hosting){
		"default": func(h *hosting) { h.nodes[2].Status.Backup = lost },
		"named":   func(h *hosting) { h.replica(0, 3).Backup = lost },
	} {
		h := lostMajority()
		h.schedule(3)
		lose(h)
		v := h.view()
		v.ReadArchiveWith(func(all []ArchiveReach) {
			for i, r := range all {
				all[i].Compare(r.Last, r.Time)
			}
		})
		_, text := adviceOn(v, "no_quorum")
		if strings.Contains(text, "no later") || !strings.Contains(text, "a backup is lost") {
			t.Errorf("%s: got %s", name, text)
		}
	}
}

func TestHostWithBackupsOfItsOwnIsAFinding(t *testing.T) {
	for name, c := range map[string]struct {
		own, now time.Duration // the others have a backup from 60 minutes
		want     int
	}{
		"shared":            {60, 90, 0},
		"its own":           {70, 90, 1},
		"not yet listed":    {70, 75, 0},
		"of another period": {0, 90, 0},
	} {
		h := newHosting()
		h.schedule(1, 2, 3)
		for i, last := range []time.Duration{60, 60, c.own} {
			s := h.nodes[i].Status
			s.Time, s.Backup.EveryMS = int64(c.now*time.Minute), time.Hour.Milliseconds()
			s.Backup.Name, s.Backup.Last = last.String(), int64(last*time.Minute)+1
		}
		if list, text := adviceOn(h.view(), "backup_lost"); len(list) != c.want {
			t.Errorf("%s: got %s", name, text)
		}
	}
}

func TestNoRestoreIsAdvisedWithoutScheduledBackups(t *testing.T) {
	_, text := adviceOn(lostMajority().view(), "no_quorum")
	if !strings.Contains(text, "node 3 is from 1970") || strings.Contains(text, "tidelock restore") {
		t.Errorf("got %s", text)
	}
}

func TestOneNodeThatMissesABackupIsAFinding(t *testing.T) {
	h := newHosting()
	h.schedule(1, 2, 3)
	h.nodes[1].Status.Backup.Lost = "a.snap"
	list, text := adviceOn(h.view(), "backup_lost")
	if len(list) != 1 || !strings.Contains(text, "file:///b/a.snap is gone") {
		t.Errorf("got %s", text)
	}
}
