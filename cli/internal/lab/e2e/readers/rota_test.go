//go:build released

package readers

import (
	"crypto/sha256"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

// tally is the state of the machine in Go that has written the node of rota.tar.gz.
type tally struct{ Sum int }

// surplus changes what the command add of tally does, unless it is zero.
var surplus atomic.Int32

func init() {
	gomachine.Register(gomachine.Spec{Name: "tally", State: tally{}, Commands: map[string]any{
		"add(n)":     func(t *tally, n int) int { t.Sum += n + int(surplus.Load()); return t.Sum },
		"clear(why)": func(t *tally, _ string) { t.Sum = 0 },
	}})
}

// TestSchedulesAndRecordedDigestsAreKept reads a snapshot of 0.5 with 100 held runs and with times
// that were skipped for each reason, and a node whose digests.json reveals a changed command.
func TestSchedulesAndRecordedDigestsAreKept(t *testing.T) {
	r := open(t, "9f3c3eb", "rota.tar.gz")
	replayed := replayRota(r)
	printSchedules(r, replayed)
	printSchedules(r, r.restored("machine.snap", 5))

	surplus.Store(5)
	r.withNode("node", "tally", func(n *server.Node) {
		var replay *core.ReplayStatus
		if err := testcluster.Await(t.Context(), "the comparison of the replay", func() bool {
			replay = n.Status().Groups[0].Replay
			return replay != nil && replay.State != core.ReplayPending
		}); err != nil {
			t.Fatal(err)
		}
		r.print("a changed command:", replay.State == core.ReplayDiffers, replay.Index, replay.From)
	})
	surplus.Store(0)
	r.withNode("node", "tally", func(n *server.Node) {
		r.print("the former one:", must(n.Call(t.Context(), "add", 1)),
			n.Status().Groups[0].Replay == nil)
	})
}

// day returns the time of an entry of rota.
func day(n int) int64 { return 2e18 + int64(n)*int64(24*time.Hour) }

// replayRota applies the commands that have led to the snapshot.
func replayRota(r *reader) *machine {
	m, first := r.empty(), r.script("program/rota.lua")
	second := scripting.Source{Name: first.Name, Text: []byte(strings.NewReplacer(
		"version = 1", "version = 2", `"* * * * *"`, `"@hourly"`).Replace(string(first.Text)))}
	m.apply(day(0), must(scripting.EncodeInstallIn(first, 9)))
	m.apply(day(0), call("remind", int64(3e12)))
	m.apply(day(105), scripting.Fire())
	m.apply(day(108), call("@timers", "skip", "bill"))
	m.apply(day(108), must(scripting.EncodePushIn(second, sha256.Sum256(first.Text), 9)))
	return m
}

// printSchedules prints the skipped times, and goes on until ranges have to be joined.
func printSchedules(r *reader, m *machine) {
	for _, skipped := range m.query("@timers", 100).(map[string]any)["skipped"].([]any) {
		s := skipped.(map[string]any)
		r.print("skipped:", s["id"], s["command"], s["reason"], s["first"], s["last"], s["count"],
			s["more"])
	}
	before := m.Digest()
	for n := range 270 {
		m.apply(day(109+n), scripting.Fire())
	}
	r.print("runs:", before, m.Digest())
}
