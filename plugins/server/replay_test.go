package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// versioned is the machine that the plugin "versioned" opens next.
var versioned atomic.Pointer[func() (core.StateMachine, error)]

func init() {
	plugins.RegisterMachine("versioned", func(plugins.Env, struct{}) (core.StateMachine, error) {
		return (*versioned.Load())()
	})
}

type version = func() (core.StateMachine, error)

// inGoWith returns a machine of package gomachine with the command tick, and some others.
func inGoWith[S any](state S, tick func(*S), others ...string) version {
	commands := map[string]any{"tick": tick}
	for _, name := range others {
		commands[name] = tick
	}
	return func() (core.StateMachine, error) {
		return gomachine.New(gomachine.Spec{Name: "versioned", State: state, Commands: commands})
	}
}

// digested is a tally with a digest of its own.
type digested struct {
	tally
	salt uint64
}

func (d *digested) Digest() uint64 { return uint64(d.count) + d.salt }

func digestedWith(salt uint64) version {
	return func() (core.StateMachine, error) { return &digested{tally{word: "tick"}, salt}, nil }
}

// padded is a number with an encoder of its own.
type padded struct{ N, Width int }

func (p padded) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%0*d", p.Width, p.N), nil }

func (p *padded) UnmarshalText(text []byte) error {
	_, err := fmt.Sscanf(string(text), "%d", &p.N)
	return err
}

// tickWith runs the only node of a cluster for one command, and one that is unknown, in a session.
// It returns the state of its comparison, and the error of the command.
func tickWith(t *testing.T, dir string, v version) (state string, err error) {
	t.Helper()
	versioned.Store(&v)
	n, err := Start(t.Context(), aloneWith(dir, "versioned"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err = n.Call(t.Context(), "tick"); err == nil {
		c, err := tidelock.Dial(t.Context(), n.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, _ = tidelock.Call[any](t.Context(), c, "unknown") // its session keeps the failure
		awaitDigest(t, dir, n.Status().Groups[0].AppliedIndex)
	}
	if r := n.Status().Groups[0].Replay; r != nil {
		state = r.State
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	return state, err
}

func awaitDigest(t *testing.T, dir string, i core.Index) {
	for t.Context().Err() == nil {
		if list, _ := nodedir.ReadDigests(vfs.OS(), dir); len(list) > 0 && list[0].Index >= i {
			return
		}
		<-time.After(time.Millisecond)
	}
}

func TestOnlyForbiddenChangesOfAMachineInGoStopIt(t *testing.T) {
	type row struct{ N int }
	type wideRow struct {
		N     int
		Added int `msgpack:",omitempty"`
	}
	type old struct{ Row row }
	type wide struct {
		Row   wideRow
		Limit int
	}
	type encoded struct{ Count padded }
	first := inGoWith(old{}, func(s *old) { s.Row.N++ })
	for name, c := range map[string]struct {
		before, after version
		want          string
	}{
		"additions":      {first, inGoWith(wide{Limit: 9}, func(s *wide) { s.Row.N++ }, "a"), ""},
		"another effect": {first, inGoWith(old{}, func(s *old) { s.Row.N += 2 }), core.ReplayDiffers},
		"another digest": {digestedWith(1), digestedWith(7), core.ReplayWarning},
		"another encoder": {
			inGoWith(encoded{}, func(s *encoded) { s.Count = padded{s.Count.N + 1, 1} }),
			inGoWith(encoded{}, func(s *encoded) { s.Count = padded{s.Count.N + 1, 3} }),
			core.ReplayWarning,
		},
	} {
		dir := t.TempDir()
		if _, err := tickWith(t, dir, c.before); err != nil {
			t.Fatal(err)
		}
		got, err := tickWith(t, dir, c.after)
		if got != c.want || errors.Is(err, core.ErrQuarantined) != (c.want == core.ReplayDiffers) {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}

func TestStaleDigestsRaiseNoAlarm(t *testing.T) {
	type state struct{ N int }
	v, dir := inGoWith(state{}, func(s *state) { s.N++ }), t.TempDir()
	if _, err := tickWith(t, dir, v); err != nil {
		t.Fatal(err)
	}
	for i, change := range []func(*nodedir.Digest){
		func(d *nodedir.Digest) { d.Cluster++ }, func(d *nodedir.Digest) { d.History++ },
		func(d *nodedir.Digest) { d.Disk++ }, func(d *nodedir.Digest) { d.Group++ },
		func(d *nodedir.Digest) { d.Term++ }, func(d *nodedir.Digest) { d.Index += 99 },
		func(d *nodedir.Digest) { d.Time++ }, nil,
	} {
		list, err := nodedir.ReadDigests(vfs.OS(), dir)
		if err != nil {
			t.Fatal(err)
		}
		list[0].Sum++
		if change == nil {
			err = os.Remove(filepath.Join(dir, nodedir.DigestsName))
		} else {
			change(&list[0])
			err = nodedir.WriteDigests(vfs.OS(), dir, list)
		}
		if got, failed := tickWith(t, dir, v); got != "" || errors.Join(err, failed) != nil {
			t.Fatalf("change %d: got %q, %v, %v", i, got, err, failed)
		}
	}
}
