package call

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// TestWatchSaysThatItStalls has the cluster fail for a minute. Without a target, the watch goes on.
func TestWatchSaysThatItStalls(t *testing.T) {
	for target, want := range map[string]exit.Code{"": exit.OK, "1": exit.Unavailable} {
		synctest.Test(t, func(t *testing.T) {
			r, began := newReplicas(t), time.Now()
			r.happen = func(r *replicas) error {
				if len(r.asked) > 2 && time.Since(began) < time.Minute {
					return client.ErrUnavailable
				}
				if len(r.asked) > 2 {
					r.emit("late", 1, 0)
				}
				return nil
			}
			words := []string{"--count", "1"}
			if target != "" {
				words = append(words, "--target", target)
			}
			lines, code := r.watch(words...)
			if code != want || len(lines) != 1 || (lines[0].Index == 1) != (target == "") ||
				strings.Count(r.said, "trying again") != strings.Count(r.said, "continuing") ||
				(strings.Count(r.said, "trying again") == 1) != (target == "") {
				t.Errorf("target %q: got code %d, %+v and %q", target, code, lines, r.said)
			}
		})
	}
}

// statusPause is the time between two requests of an api.Remote for the members.
const statusPause = time.Second

// learner is a client that finds a third node by a status, after which the other two are gone.
type learner struct {
	*replicas
	isReplaced atomic.Bool
	began      time.Time
}

func (l *learner) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	l.isReplaced.Store(time.Now().After(l.began.Add(statusPause / 2)))
	return l.replicas.Status(ctx, endpoint)
}

func (l *learner) Endpoints() []string {
	if l.isReplaced.Load() {
		return []string{"h:3"}
	}
	return []string{"h:1", "h:2"}
}

func (l *learner) Do(ctx context.Context, q client.Request) (client.Reply, error) {
	if q.Target == "h:3" {
		return client.Reply{}, client.ErrRestored // which ends the watch
	}
	if time.Since(l.began) > 2*statusPause {
		return client.Reply{}, core.ErrClosed
	}
	return l.replicas.Do(ctx, q)
}

func TestWatchOfKeysAsksNewMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &learner{replicas: newReplicas(t), began: time.Now()}
		l.client, l.happen = l, func(*replicas) error { return nil }
		lines, _ := l.watch("--keys", "a", "--endpoints", "1=h:1,2=h:2")
		if len(lines) != 1 || lines[0].Error != "restored" {
			t.Errorf("got %+v, want the error of the new member", lines)
		}
	})
}
