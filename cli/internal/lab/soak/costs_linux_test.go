package main

import (
	"os"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

func TestMeterKeepsTheTimeOfAnEndedProcess(t *testing.T) {
	var least time.Duration
	for least == 0 { // each try uses processor time
		least = testcluster.ProcessorTime(os.Getpid())
	}
	var m meter
	m.follow(loadProcess, os.Getpid())
	m.follow(loadProcess, 0)
	if used := m.take(); used[loadProcess] < least || used[workerProcess] != 0 {
		t.Errorf("got %v, want at least %v for the load only", used, least)
	}
	if used := m.take(); used[loadProcess] != 0 {
		t.Errorf("got %v again", used)
	}
}
