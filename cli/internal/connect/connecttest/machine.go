package connecttest

import (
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
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	m.SetLevel(core.NewestFeatureLevel())
	m.Recorder().Tick(time.Unix(0, 0))
	last := core.Entry{Kind: core.EntryCommand}
	return &Cluster{script: m, machine: func(r client.Request) (client.Reply, error) {
		var result core.Result
		if r.Kind == core.RequestQuery {
			result = m.Query(r.Data)
		} else {
			running, _ := m.Running() // after a restore, its index is higher
			last.Index, last.Data = max(last.Index, running.Index)+1, r.Data
			results, err := m.Apply(nil, []core.Entry{last})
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
	}}
}
