package testcluster

import (
	"os"
	"testing"
	"time"
)

func TestStatIsReadBehindAnyName(t *testing.T) {
	got := parseStat("7 (a) R (b) T 5 7 7 0 -1 4194304 90 0 0 0 120 30 0 0 20 0 1 0\n")
	if want := (Stat{"T", 5, 1500 * time.Millisecond}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := parseStat(""); got != (Stat{}) {
		t.Errorf("got %+v for a process that has ended", got)
	}
}

func TestMemoryIsThatOfAllProcesses(t *testing.T) {
	const ended = 0 // no process has this id
	pid := os.Getpid()
	own := PeakResident(pid)
	if both := PeakResident(pid, ended, pid); own < 1<<20 || both < 2*own {
		t.Errorf("got %d bytes of one process and %d of two", own, both)
	}
	if Resident(ended) != 0 || Resident(pid) < 1<<20 {
		t.Errorf("got %d and %d bytes", Resident(ended), Resident(pid))
	}
}
