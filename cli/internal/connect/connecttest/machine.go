package connecttest

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Running returns a cluster whose commands and queries a script answers. The log has the time zero.
func Running(t *testing.T, src scripting.Source) *Cluster {
	t.Helper()
	return runningIn(t, src, scripting.NewestLanguage)
}

// runningIn is Running for a version of the language.
func runningIn(t *testing.T, src scripting.Source, language uint32) *Cluster {
	t.Helper()
	c := &Cluster{script: newMachine(t, src, language)}
	last := core.Entry{Kind: core.EntryCommand}
	c.machine = func(r client.Request) (client.Reply, error) {
		var result core.Result
		if r.Kind == core.RequestQuery {
			result = c.script.Query(r.Data)
		} else {
			running, _ := c.script.Running() // after a restore, its index is higher
			last.Index, last.Data = max(last.Index, running.Index)+1, r.Data
			c.log = append(c.log, last)
			results, err := c.script.Apply(nil, []core.Entry{last})
			if err != nil {
				return client.Reply{}, err
			}
			result = results[0]
		}
		reply := client.Reply{Value: result.Value, Index: last.Index, Leader: 1}
		if result.Failure != nil {
			return reply, result.Failure
		}
		return reply, nil
	}
	return c
}

func newMachine(t *testing.T, src scripting.Source, language uint32) *scripting.Machine {
	t.Helper()
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	m.SetLevel(core.NewestFeatureLevel())
	m.Recorder().Tick(time.Unix(0, 0))
	return m
}

// Follow starts a follower of a machine from a snapshot. takeOver lets it apply the entries since
// then and replace the leader, and fails if their digests differ. Neither may overlap a request.
func (f *Fleet) Follow(t *testing.T, name string) (takeOver func() error) {
	c := f.machines[name]
	const blank = `return { name = "blank", version = 1, commands = { f = function() end } }`
	follower := newMachine(t, scripting.Source{Name: "blank.lua", Text: []byte(blank)},
		scripting.NewestLanguage)
	snapshot, err := c.script.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Release()
	var data bytes.Buffer
	if _, err := snapshot.WriteTo(&data); err != nil {
		t.Fatal(err)
	}
	from := len(c.log)
	return func() error {
		if err := follower.Restore(&data); err != nil {
			return err
		}
		if _, err := follower.Apply(nil, c.log[from:]); err != nil {
			return err
		}
		if got, want := follower.Digest(), c.script.Digest(); got != want {
			return fmt.Errorf("the follower of %s has the digest %x, want %x", name, got, want)
		}
		c.script = follower
		return nil
	}
}
