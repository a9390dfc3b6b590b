package timekeeper

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// drawing is a machine that may draw, and its node.
type drawing struct {
	fake
	draws bool
	group core.GroupStatus
	seeds map[string]bool
	once  sync.Once // the first seed is refused
}

func (d *drawing) Draws() (draws bool) {
	d.do(func() { draws = d.draws })
	return draws
}

func (d *drawing) Status() (s core.NodeStatus) {
	d.do(func() { s.Groups = []core.GroupStatus{d.group} })
	return s
}

func (d *drawing) Submit(requests []core.Request) {
	var reply core.Reply
	d.once.Do(func() { reply.Err = core.ErrBusy })
	if reply.Err == nil {
		d.do(func() { d.seeds[string(requests[0].Data)] = true })
	}
	requests[0].Caller.Replied(0, reply)
}

func TestLeaderSeedsInEachTermAndEveryHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &drawing{seeds: map[string]bool{}}
		d.group = core.GroupStatus{Group: 7, Role: "leader", Term: 1}
		k := New(7, d)
		k.Start(d, d)
		defer k.Close()
		for _, step := range []struct {
			name   string
			change func()
			pass   time.Duration
			want   int
		}{
			{"no draws", func() {}, 2 * time.Hour, 0},
			{"a push", func() { d.draws = true; d.tell() }, time.Second, 1},
			{"the same term", func() {}, time.Hour - 2*time.Second, 1},
			{"an hour", func() {}, 3 * time.Second, 2},
			{"a follower", func() { d.group.Role, d.group.Term = "follower", 2 }, time.Minute, 2},
			{"a new term", func() { d.group.Role, d.group.Term = "leader", 3 }, time.Second, 3},
			{"another at once", func() { d.group.Term = 4 }, time.Second, 4},
		} {
			d.do(step.change)
			<-time.After(step.pass)
			d.do(func() {
				if len(d.seeds) != step.want {
					t.Errorf("%s: got %d different seeds, want %d", step.name, len(d.seeds), step.want)
				}
			})
		}
	})
}
