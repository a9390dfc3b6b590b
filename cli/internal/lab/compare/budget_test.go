package main

import (
	"strings"
	"testing"
	"time"
)

// TestBudgetTellsStagesApart: a sample belongs to what it was for, wherever it was taken.
func TestBudgetTellsStagesApart(t *testing.T) {
	const client = " github.com/tidelock-raft/tidelock/cli/internal/lab/compare/load.(*run).client"
	const lane = " x/core/node.(*goroutines).run"
	const apply = " x/core/node.(*machine).apply" + lane
	for _, c := range []struct{ stack, want string }{
		{"runtime.memmove" + client, "load"},
		{"x/core/raft.(*Raft).Take x/core/node.(*Handler).Handle" + client, "raft and its loop"},
		{"syscall.Fdatasync x/persist/wal.(*Log).Write" + lane, "log: syncs"},
		{"hash/crc32.update x/persist/wal.(*Log).Write" + lane, "log: frames, checksums, writes"},
		{"x/scripting.(*Machine).Apply" + apply, "state machine"},
		{"runtime.send x/core/node.(*machine).reply" + apply, "replies"},
		{"runtime.futex runtime.schedule", "scheduler"},
		{"runtime.memmove", "other"},
	} {
		if got := stages[stageOf(strings.Fields(c.stack))].name; got != c.want {
			t.Errorf("%s: got %q, want %q", c.stack, got, c.want)
		}
	}
}

// TestBudgetOfALap: the profile of one workload is taken and read.
func TestBudgetOfALap(t *testing.T) {
	b := &budget{lap: &lap{
		System: "tidelock", Only: "64 clients", Procs: "2", Dir: t.TempDir(), Keys: 100, Bytes: 16,
		Duration: 300 * time.Millisecond,
	}}
	if err := b.run(); err != nil {
		t.Fatal(err)
	}
	if len(b.names) != 1 || b.count == 0 {
		t.Errorf("got the processes %q and %v requests", b.names, b.count)
	}
	b.Only = "16 clients,64 clients"
	if err := b.run(); err == nil {
		t.Error("a budget of two workloads was made")
	}
}
