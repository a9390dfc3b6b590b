package archive_test

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestRequestsOfAMonth counts the requests of three nodes in two hours, after the first backups
// have been pruned. With -v, it prints these figures for one machine, every=1h and 30 days, of
// which docs/operate/backups.md quotes the uploads:
//
//	log  writes                uploads  listings  downloads
//	off  any                     1,400    27,000      3,000
//	on   none                    2,200    32,000      3,000
//	on   one a minute           45,000   170,000      3,000
//	on   one a second or more  520,000   300,000      3,000
//	1m   one a second or more  105,000   120,000      3,000
func TestRequestsOfAMonth(t *testing.T) {
	const hours, month = 2, 30 * 24
	for _, v := range []struct {
		name       string
		lag, pause time.Duration // pause is that between two writes
		maxLists   int64
	}{
		{"log=off", 0, time.Second, 30_000},
		{"log=on, idle", 10 * time.Second, time.Hour, 35_000},
		{"log=on, a write a minute", 10 * time.Second, time.Minute, 190_000},
		{"log=on, busy", 10 * time.Second, time.Second, 320_000},
		{"log=1m, busy", time.Minute, time.Second, 130_000},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newStore()
			s := hourly(b, 1)
			s.LogLag = v.lag
			c := newCluster(t, s, nil)
			c.work(int(time.Hour/v.pause), v.pause)
			puts, lists, gets := b.puts.Load(), b.lists.Load(), b.gets.Load()
			c.work(int(hours*time.Hour/v.pause), v.pause)
			lists = (b.lists.Load() - lists) * month / hours
			t.Logf("%s: %d uploads, %d listings, %d downloads", v.name,
				(b.puts.Load()-puts)*month/hours, lists, (b.gets.Load()-gets)*month/hours)
			if lists > v.maxLists {
				t.Errorf("%s: got %d listings, want at most %d", v.name, lists, v.maxLists)
			}
		})
	}
}

func TestLastFollowerArchivesWhileTheOthersCannot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, hourly(b, 0), nil)
		c.work(30, time.Second)
		c.stops[1]()
		c.stops[2]()
		c.work(125, time.Second) // its first look may still find pieces of the leader
		if len(b.named("node3.log")) == 0 {
			t.Error("node 3 has not taken over")
		}
		pass(8 * time.Second)
		c.wantWhole(1)
	})
}

// A follower that did not look would delay log purge, and keep deleted data, for longer than a lag.
func TestFollowersSoonReleaseTheEntriesBeforeASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := hourly(newStore(), 0)
		s.LogLag = time.Hour
		c := newCluster(t, s, nil)
		c.work(30, time.Second)
		c.mu.Lock()
		saved := c.entries[len(c.entries)-1].Index
		c.saved = saved
		c.mu.Unlock()
		pass(20 * time.Second)
		for i, s := range c.nodes[1:] {
			if from := s.NeededFrom(1); from <= saved {
				t.Errorf("node %d needs the entries from %d, want none up to %d", i+1, from, saved)
			}
		}
	})
}
