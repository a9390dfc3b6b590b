package archive_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

func TestArchiveStaysWithinItsLagAcrossLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, hourly(b, 0), nil)
		pass(time.Second / 2)
		for second := range 120 {
			if second%17 == 3 { // at a different phase each time
				leader := c.leader%3 + 1
				c.elect(0)
				pass(2 * time.Second)
				c.elect(leader)
			}
			c.work(1, time.Second)
			last := coverageOf(t, b, newestIn(t, b).Name).Spans[0].Last
			if log := c.log(); int(last) < len(log) {
				if lag := time.Since(time.Unix(0, log[last].Time)); lag > 10*time.Second {
					t.Fatalf("second %d: the archive is %v behind", second, lag)
				}
			}
		}
		c.stop() // which uploads the rest
		c.wantWhole(1)
		if n := len(b.named(".log")); n > 35 {
			t.Errorf("got %d pieces, want one in 5 s", n)
		}
	})
}

func TestIdleMachineCostsNoRequestForItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, hourly(b, 0), nil)
		c.work(3, 20*time.Second)
		puts, lists := b.puts.Load(), b.lists.Load()
		pass(3 * time.Minute) // the backups are listed every five
		if b.puts.Load() != puts || b.lists.Load() != lists {
			t.Errorf("got %d uploads and %d listings", b.puts.Load()-puts, b.lists.Load()-lists)
		}
		for _, s := range c.nodes[1:] {
			got := s.Status().Archive
			if int(got.Index) != len(c.log()) || got.LagMS != 0 || s.NeededFrom(1) != got.Index+1 {
				t.Errorf("got %+v, and entries needed from %d", got, s.NeededFrom(1))
			}
		}
	})
}

// TestFollowerArchivesWhileTheLeaderCannot gives the leader's rounds several phases, also that of
// the followers' rounds.
func TestFollowerArchivesWhileTheLeaderCannot(t *testing.T) {
	for _, phase := range []time.Duration{0, time.Millisecond, time.Second - time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			b, broken := newStore(), newStore()
			c := newCluster(t, hourly(b, 0), nil)
			c.work(10, time.Second)
			c.stops[1]()
			broken.isDown.Store(true)
			c.start(1, broken)
			c.work(60, time.Second)
			pass(7 * time.Second)
			c.wantWhole(1)
			c.stops[1]()
			pass(phase)
			c.start(1, b)
			pass(time.Second - phase)
			c.work(30, time.Second)
			byFollower := len(b.named("node2.log"))
			c.work(30, time.Second)
			if n := len(b.named("node2.log")) - byFollower + len(b.named("node3.log")); n > 0 {
				t.Errorf("phase %v: got %d further pieces of followers, want none", phase, n)
			}
		})
	}
}

func TestOutageIsReportedAndAGapEndsWithABackup(t *testing.T) {
	for _, v := range []struct {
		name    string
		retains func(core.NodeID, core.Index) bool
		hasGap  bool
	}{
		{"all have the entries", func(core.NodeID, core.Index) bool { return true }, false},
		{"one follower has", func(id core.NodeID, _ core.Index) bool { return id == 3 }, false},
		{"none has", nil, true},
		{"all lack some", func(_ core.NodeID, i core.Index) bool { return i < 30 || i > 35 }, true},
	} {
		t.Log(v.name)
		synctest.Test(t, func(t *testing.T) {
			b := newStore()
			c := newCluster(t, hourly(b, 0), nil)
			c.work(10, time.Second)
			b.isDown.Store(true)
			c.work(40, 10*time.Second) // a listing of the backups fails too
			got := c.nodes[1].Status().Archive
			if got.LagMS < 399_000 || !strings.Contains(got.Error, "is down") {
				t.Errorf("got %+v", got)
			}
			c.compact(v.retains)
			b.isDown.Store(false)
			c.work(20, time.Second)
			c.stop()
			if got := c.nodes[1].Status().Archive; got.LagMS != 0 || got.Error != "" {
				t.Errorf("afterwards: got %+v", got)
			}
			if !v.hasGap {
				c.wantWhole(1)
				return
			}
			spans := coverageOf(t, b, newestIn(t, b).Name).Spans
			if len(spans) != 2 || int(spans[0].Last) != len(c.log()) || spans[1].Last > 12 ||
				errors.Join(c.compare(spans[0]), c.compare(spans[1])) != nil {
				t.Errorf("got %+v and %+v", *spans[0], *spans[len(spans)-1])
			}
		})
	}
}

func TestLogIsPrunedWithItsBackups(t *testing.T) {
	for _, keep := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			b := newStore()
			s := hourly(b, keep)
			s.Every = 15 * time.Minute
			c := newCluster(t, s, nil)
			c.work(800, 6*time.Second) // a piece for each; a folder has 512
			c.stop()
			c.wantWhole(keep)
			pieces, markers := len(b.named(".log")), b.named(".run")
			if want := 50 + 150*(keep-1); pieces > want+3 || len(markers) != 1 {
				t.Errorf("keep %d: got %d pieces, want %d; and the folders %q", keep, pieces, want, markers)
			}
		})
	}
}

func TestLogInADirectoryLeavesNothingWhenItIsTurnedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := hourly(archive.Dir(dir), 1)
		c := newCluster(t, s, nil)
		for range 5 {
			c.write(strings.Repeat("x", 1<<20+1)) // more than a piece holds
		}
		c.work(3, 10*time.Second)
		c.stop()
		c.wantWhole(1)
		s.LogLag = 0
		newCluster(t, s, c.log())
		pass(time.Hour)
		if left, err := os.ReadDir(filepath.Join(dir, "log")); len(left) > 0 || err != nil {
			t.Errorf("got %v, %v", left, err)
		}
	})
}

func TestDamagedLogIsNeverReadAsComplete(t *testing.T) {
	flip := func(s string) string { return s[:40] + "\xff" + s[41:] }
	for _, c := range []struct {
		what string
		edit func(string) string
		want string
	}{
		{"flipped", flip, "checksum mismatch"},
		{"cut", func(s string) string { return s[:len(s)-1] }, "does not have the"},
		{"deleted", func(string) string { return "" }, "has a gap after entry"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newStore()
			live := newCluster(t, hourly(b, 0), nil)
			live.work(30, time.Second)
			live.stop()
			b.change(15, c.edit)
			found := coverageOf(t, b, newestIn(t, b).Name)
			err := errors.Join(live.compare(found.Spans[0]), found.Unreachable)
			if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(fmt.Sprint(err, found.Damage), c.want) {
				t.Errorf("%s: got %v and %v, want %q", c.what, err, found.Damage, c.want)
			}
		})
	}
}

func TestIncompleteEndOfTheLogIsUnreachable(t *testing.T) {
	for _, c := range []struct {
		what          string
		pieces, bytes int // how many of the last pieces are cut, and to which size
		isReplaced    bool
	}{
		{"truncated", 1, 40, false}, {"emptied", 1, 0, false}, {"two", 2, 40, false},
		{"all", 99, 0, false}, {"replaced", 2, 40, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newStore()
			live := newCluster(t, hourly(b, 0), nil)
			live.work(30, time.Second)
			live.stop()
			names := b.named(".log")
			lastOf := func(name string) (last int) {
				_, _ = fmt.Sscanf(strings.Split(name, ".")[2], "%d-%d", new(int), &last)
				return last
			}
			slices.SortFunc(names, func(x, y string) int { return lastOf(y) - lastOf(x) })
			for _, name := range names[:min(c.pieces, len(names))] {
				if c.isReplaced {
					b.files[strings.Replace(name, "node1.log", "node2.log", 1)] = b.files[name]
				}
				b.files[name] = b.files[name][:c.bytes]
			}
			if c.isReplaced {
				live.wantWhole(1)
				return
			}
			found := coverageOf(t, b, newestIn(t, b).Name)
			if err := found.Unreachable; !errors.Is(err, core.ErrCorrupt) ||
				!strings.Contains(err.Error(), "bytes that its name says") {
				t.Errorf("%s: got %v, want the piece named as damaged", c.what, err)
			}
			if err := live.compare(found.Spans[0]); err != nil {
				t.Errorf("%s: the entries before the damage: %v", c.what, err)
			}
		})
	}
}

func TestClusterThatWentBackPrefersItsNewState(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			b := newStore()
			s := archive.Schedule{Bucket: b, Every: 10 * time.Minute, Keep: 2, LogLag: lag}
			old := newCluster(t, s, nil)
			old.work(10, time.Minute)
			copied := old.log()
			old.work(100, 13*time.Second)
			old.stop()
			abandoned := newestIn(t, b)

			c := newCluster(t, s, copied)
			pass(30 * time.Second) // the period has a backup already
			if choices, _, _ := archive.Newest(t.Context(), b); len(choices) != 2 ||
				choices[1].Name != abandoned.Name {
				t.Errorf("at first: got %+v, want a new backup and %s", choices, abandoned.Name)
			}
			c.work(45, time.Minute)
			c.stop()
			newest := newestIn(t, b)
			if newest.Index >= abandoned.Index || time.Since(newest.Time) > s.Every {
				t.Errorf("got %+v, want the last backup of the new state", newest)
			}
			spans := coverageOf(t, b, newest.Name).Spans
			for _, span := range spans {
				if err := c.compare(span); err != nil {
					t.Error(err)
				}
			}
			span := coverageOf(t, b, abandoned.Name).Spans[0]
			if err := old.compare(span); err != nil || len(spans) != 2 ||
				lag != 0 && (int(span.Last) != len(old.log()) || int(spans[0].Last) != len(c.log())) {
				t.Errorf("got %d spans, and %+v of the abandoned state, %v", len(spans), *span, err)
			}
		})
	}
}

// TestCopyWithTheSameIdentityHarmsNothing runs a copy that writes less, and one that writes more.
func TestCopyWithTheSameIdentityHarmsNothing(t *testing.T) {
	for _, writes := range []int{0, 5} {
		synctest.Test(t, func(t *testing.T) {
			b := newStore()
			s := archive.Schedule{Bucket: b, Every: 10 * time.Minute, Keep: 2, LogLag: time.Minute}
			original := newCluster(t, s, nil)
			original.work(5, time.Minute)
			copied := original.log()
			original.work(20, time.Minute)
			s.Keep = 1
			staging := newCluster(t, s, copied)
			for range 50 {
				staging.work(writes, time.Second)
				original.work(1, time.Minute-time.Duration(writes)*time.Second)
			}
			original.stop()
			staging.stop()
			list, _ := archive.List(t.Context(), b)
			whole := 0
			for _, backup := range list {
				span := coverageOf(t, b, backup.Name).Spans[0]
				if time.Since(backup.Time) < 2*s.Every && original.compare(span) == nil &&
					int(span.Last) == len(original.log()) {
					whole++
				}
			}
			if choices, _, _ := archive.Newest(t.Context(), b); whole < 2 || len(choices) < 2 {
				t.Errorf("%d writes: got %d recent backups of the original with its log, and the "+
					"choices %+v", writes, whole, choices)
			}
		})
	}
}

// TestAbandonedLogDoesNotPassForTheOwn lists the archive before the election, when nothing shows
// that the cluster has gone back.
func TestAbandonedLogDoesNotPassForTheOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		old := newCluster(t, hourly(b, 0), nil)
		old.work(50, time.Second)
		old.stop()
		c := &cluster{t: t, schedule: old.schedule, first: 1, entries: old.log()[:5:5]}
		for id := core.NodeID(1); id <= 3; id++ {
			c.start(id, b)
		}
		pass(3 * time.Second)
		c.elect(1)
		c.work(20, time.Second)
		c.stop()
		choices, _, _ := archive.Newest(t.Context(), b)
		span := coverageOf(t, b, choices[0].Name).Spans[0]
		if err := c.compare(span); err != nil || int(span.Last) != len(c.log()) {
			t.Errorf("got entries up to %d of %d, %v", span.Last, len(c.log()), err)
		}
	})
}

func TestLogOfAnUnreadableBackupIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		before := newCluster(t, hourly(b, 3), nil)
		before.work(40, time.Minute)
		before.stop()
		name := newestIn(t, b).Name
		content := b.files[name]
		b.files[name] = strings.Repeat("x", len(content))
		c := newCluster(t, hourly(b, 3), before.log())
		c.work(40, time.Minute)
		c.stop()
		b.files[name] = content
		c.wantWhole(2)
	})
}

func TestColdBackupsCountAndArePrunedWithTheirLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, hourly(b, 3), nil)
		c.work(160, time.Minute)
		c.stop()
		names, first := b.named(archive.Extension), b.named(".log")[0]
		b.cold = map[string]bool{names[0]: true, names[1]: true}
		c = newCluster(t, hourly(b, 3), c.log())
		c.work(40, time.Minute)
		c.stop()
		if got := b.named(archive.Extension); len(got) != 3 || got[0] != names[1] {
			t.Errorf("got %v, want three backups from %s on", got, names[1])
		}
		if slices.Contains(b.named(".log"), first) {
			t.Errorf("%s is left", first)
		}
		b.cold = nil
		c.wantWhole(3)
	})
}
