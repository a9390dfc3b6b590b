package testcluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// TestLeaderIsWhomTheVotersFollow also has nodes that are not voters and follow others.
func TestLeaderIsWhomTheVotersFollow(t *testing.T) {
	voters := func(ids ...core.NodeID) (list []core.MemberStatus) {
		for _, id := range ids {
			list = append(list, core.MemberStatus{ID: id, Role: "voter"})
		}
		return append(list, core.MemberStatus{ID: 9, Role: "learner"})
	}
	follow := core.GroupStatus{Leader: 5}
	for name, test := range map[string]struct {
		members []core.MemberStatus
		follow  []core.NodeID // besides itself
		want    core.NodeID
	}{
		"all":                  {voters(4, 5, 6), []core.NodeID{4, 6, 9}, 5},
		"a majority":           {voters(4, 5, 6), []core.NodeID{6}, 5},
		"half":                 {voters(4, 5), nil, 0},
		"who was removed":      {voters(4, 5, 6), []core.NodeID{1, 2, 3}, 0},
		"who does not vote":    {voters(4, 5, 6), []core.NodeID{9}, 0},
		"few nodes are voters": {voters(5), nil, 5},
	} {
		found := View{
			1: {Leader: 1, Role: "removed"}, 2: {}, 3: {}, 4: {}, 6: {},
			5: {Leader: 5, Role: "leader", Members: test.members},
		}
		for _, id := range test.follow {
			found[id] = follow
		}
		if got := found.Leader(); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}

// TestAgreementIsAboutEverything compares two nodes that differ in one field.
func TestAgreementIsAboutEverything(t *testing.T) {
	good := core.GroupStatus{AppliedIndex: 9, CommitIndex: 9, Digest: 5, Machine: "kv v1"}
	for want, change := range map[string]func(*core.GroupStatus){
		"":                            func(*core.GroupStatus) {},
		"at index 9: digests 5 and 6": func(s *core.GroupStatus) { s.Digest = 6 },
		"digest 5, machines kv v":     func(s *core.GroupStatus) { s.Machine = "kv v2" },
		"same index: not within 2m0s": func(s *core.GroupStatus) {
			s.AppliedIndex, s.CommitIndex = 8, 8
		},
		"all nodes at the same index:": func(s *core.GroupStatus) { s.CommitIndex = 10 },
	} {
		synctest.Test(t, func(t *testing.T) {
			other := good
			change(&other)
			_, err := agree(t.Context(), 2, func() View { return View{1: good, 2: other} })
			if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestWaitingEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks, began := 0, time.Now()
		err := Await(t.Context(), "three", func() bool { looks++; return looks == 3 })
		if err != nil || time.Since(began) != 2*pause {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if Await(ctx, "never", func() bool { return false }) == nil || Sleep(ctx, time.Hour) {
			t.Error("what was cancelled goes on")
		}
	})
}

func TestOneFailureFailsAll(t *testing.T) {
	var v Verdicts
	var out strings.Builder
	if v.Print(&out) {
		t.Error("nothing was looked at, and it passed")
	}
	v.Judge("one", nil, "%d is fine", 1)
	if v.Fail("two", nil) || !v.Print(&out) {
		t.Error("what is fine failed")
	}
	v.Judge("three", errors.New("broken"), "never said")
	const want = "PASS  one    1 is fine\nFAIL  three  broken\n"
	if v.Print(&out) || !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %s", &out)
	}
}

// TestFreePortsAreNobodysAndDiffer requests so many ports that random ones would collide.
func TestFreePortsAreNobodysAndDiffer(t *testing.T) {
	var ports []int
	for range 250 {
		two, err := FreePorts(2)
		if err != nil {
			t.Fatal(err)
		}
		ports = append(ports, two...)
	}
	text, _ := os.ReadFile(dialed)
	lo, hi := portsBeside(string(text))
	seen := map[int]bool{}
	for _, port := range ports {
		if seen[port] || port < lo || port >= hi {
			t.Errorf("port %d: seen before: %v", port, seen[port])
		}
		seen[port] = true
	}
}

// TestNobodyDialsFromAFreePort checks several ranges of ephemeral ports.
func TestNobodyDialsFromAFreePort(t *testing.T) {
	for text, want := range map[string][2]int{
		"32768\t60999\n": {lowestPort, highestPort}, "49152 65535": {lowestPort, highestPort},
		"1024 24999": {lowestPort, highestPort}, "30000 40000": {lowestPort, highestPort},
		"29999 60999": {1024, 29999}, "1024 25000": {25001, 65536}, "15000 61000": {1024, 15000},
		"": {lowestPort, highestPort}, "1024 65535": {lowestPort, highestPort},
	} {
		if lo, hi := portsBeside(text); lo != want[0] || hi != want[1] {
			t.Errorf("%q: got %d to %d, want %v", text, lo, hi, want)
		}
	}
}

// TestNodeIsStartedAgain starts a program several times, which ends by itself, by a signal and for
// good.
func TestNodeIsStartedAgain(t *testing.T) {
	n := &Node{
		Place: Place{ID: 3, Dir: filepath.Join(t.TempDir(), "node")}, Program: "sh",
		Args: []string{"-c", "echo out; echo err >&2; exit 7"},
	}
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	n.process.Wait()
	n.Args = []string{"-c", "echo again; exec sleep 1000"}
	if err := n.Start(); err == nil || !strings.Contains(err.Error(),
		"node 3 exited unexpectedly: exit") {
		t.Errorf("got %v, want that the first process ended", err)
	}
	if err := Await(t.Context(), "output", func() bool {
		text, _ := os.ReadFile(n.Log())
		return string(text) == "out\nerr\nagain\n"
	}); err != nil || !n.IsRunning() {
		t.Errorf("got %v, running %v", err, n.IsRunning())
	}
	if err := n.Stop(syscall.SIGKILL); err != nil || n.IsRunning() {
		t.Errorf("got %v, running %v, want neither", err, n.IsRunning())
	}
	n.Args = []string{"-c", "exit 7"}
	if err := errors.Join(n.Start(), n.Stop(syscall.SIGCONT)); err == nil {
		t.Error("exit code 7 is no error")
	}
	if err := errors.Join(n.Remove(), n.Start()); err != nil || n.IsRunning() {
		t.Errorf("got %v, running %v, want neither", err, n.IsRunning())
	}
}

// TestLaunchStartsAllOrNone has a program that does not exist.
func TestLaunchStartsAllOrNone(t *testing.T) {
	c, err := New(Hosts(t.TempDir(), 2), client.Config{})
	if err != nil {
		t.Fatal(err)
	}
	err = c.Launch(t.Context(), "/nowhere", 2)
	if err == nil || slices.ContainsFunc(c.Members(), (*Node).IsRunning) {
		t.Errorf("got %v, %v", c.Members(), err)
	}
}
