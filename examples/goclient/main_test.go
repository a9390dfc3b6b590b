package main

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"testing"

	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// TestMain makes the test binary the program, which never ends by itself.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_SHOP") != "" {
		main()
		return
	}
	m.Run()
}

func TestProgram(t *testing.T) {
	program := exec.Command(os.Args[0])
	program.Env = append(os.Environ(), "RUN_SHOP=1",
		"RAFT_ENDPOINTS="+servertest.Start(t, "shop.lua").Endpoints())
	program.Stderr = t.Output()
	out, err := program.StdoutPipe()
	if err == nil {
		err = program.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = program.Process.Kill(), program.Wait() }() // it was killed
	lines := bufio.NewScanner(out)
	for _, want := range []string{
		"placed order 1", "refused: sold_out: not enough tea", "event: {1 tea 2} <nil>",
	} {
		lines.Scan()
		if lines.Text() != want {
			t.Fatalf("got %q, want %q", lines.Text(), want)
		}
	}
}

func TestProgramIsShort(t *testing.T) {
	source, err := os.ReadFile("main.go")
	if n := bytes.Count(source, []byte("\n")); err != nil || n > 41 {
		t.Errorf("got %d lines, %v; want at most 41", n, err)
	}
}

func TestOrdersOutliveTheLeader(t *testing.T) {
	c := servertest.Start(t, "shop.lua")
	for id := 1; id <= 2; id++ {
		placed, err := tidelock.Call[order](t.Context(), c, "place", order{Item: "tea", Count: 1})
		if err != nil || placed.ID != id {
			t.Fatal(placed, err)
		}
		c.Restart(c.Leader())
	}
}
