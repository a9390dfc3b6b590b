package whole

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// withThreeFullNodes runs a test on six nodes, of which two machines fill the first three.
func withThreeFullNodes(t *testing.T, test func(operator)) {
	withLittleMemory(t, 6, func(t *testing.T, o operator) {
		for _, name := range []string{"a", "b"} {
			o.CreateMachine(name, heaper, 3)
			o.says("1", "machine set "+name+" --nodes 1,2,3", "replicas=1,2,3")
		}
		for i := 0; i < 80; i++ {
			got := o.run("1", fmt.Sprintf("call keep %d --on-machine %c", i, 'a'+i%2))
			o.Pass(50 * time.Millisecond)
			if strings.Contains(got, "cannot grow") {
				o.Pass(2 * time.Second)
				test(o)
				return
			}
		}
		t.Fatal("the nodes are not full")
	})
}

func TestRebalanceMakesRoomOnFullNodes(t *testing.T) {
	withThreeFullNodes(t, func(o operator) {
		o.says("1", "cluster rebalance", "OK moves=")
		o.wantGrowth("a")
		o.wantGrowth("b")
		o.says("1", "cluster rebalance", "OK moves=0")
	})
}

func TestWhyNamesTheMoveThatFreesFullNodes(t *testing.T) {
	withThreeFullNodes(t, func(o operator) {
		report := o.run("123456", "cluster why")
		command := regexp.MustCompile(`machine set [ab] --nodes 4,5,6`).FindString(report)
		if command == "" {
			t.Fatalf("got %s, want a move to the empty nodes", report)
		}
		o.says("1", command, "replicas=4,5,6")
		o.wantGrowth("a")
		o.wantGrowth("b")
		other := strings.NewReplacer(" a ", " b ", " b ", " a ").Replace(command)
		o.says("1", "call keep last --on-machine a", "kept")
		o.says("1", other, "other machines stop growing")
	})
}

func TestMachineMovesToTheNodesThatAreNamed(t *testing.T) {
	zones := func(c *server.Config) { c.Zone = fmt.Sprint("z", c.ID%3) }
	withHosting(t, Options{Nodes: 6, Adjust: zones}, func(t *testing.T, h hosting) {
		o := operator(h)
		o.CreateMachine("shop", heaper, 3)
		for range 2 {
			got := o.run("1", "machine set shop --nodes 6,4,5")
			if got != "OK machine=shop replicas=4,5,6\n" {
				t.Errorf("got %q", got)
			}
		}
		epoch := o.Settle().Groups[0].Epoch
		o.says("1", "cluster drain 3", "OK")
		for nodes, want := range map[string]string{
			"4,5": "odd number", "4,4,5": "twice", "4,x,5": "not the id", "4": "add --replicas 1",
			"4,5,9": "node 9 is not a member", "3,4,5": "node 3 is drained",
			"1,4,5 --replicas 5": "--replicas is 5",
		} {
			o.says("1", "machine set shop --nodes "+nodes, want)
		}
		o.says("1", "machine set default --nodes 1,2,3", "every node holds")
		if got := o.Settle().Groups[0].Epoch; got != epoch || epoch != 2 {
			t.Errorf("got the epochs %d and %d, want one move", epoch, got)
		}
		o.says("1", "machine set shop --nodes 1,4,5", "the nodes 1,4 of machine shop are in zone z1")
		o.says("1", "machine set shop --nodes 2 --replicas 1", "replicas=2")
		o.wantGrowth("shop")
		o.Host(6).Stop()
		o.Pass(10 * time.Second)
		o.says("1", "machine set shop --nodes 1,2,6", "node 6 is down")
	})
}

func TestBurstOfCreationsIsSpreadEvenly(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(t *testing.T, h hosting) {
		h.CreateMachine("first", heaper, 3)
		var creating sync.WaitGroup
		for i := range 14 {
			r := directory.Request{Verb: directory.Create, Name: fmt.Sprint("m", i), Script: []byte(heaper)}
			creating.Go(func() { // ends with the answer
				if err := h.Ask(2, r, nil); err != nil {
					t.Error(err)
				}
			})
		}
		creating.Wait()
		replicas := make([]int, 5)
		for _, g := range h.Settle().Groups {
			for _, id := range g.Replicas {
				replicas[id-1]++
			}
		}
		if slices.Min(replicas) != 9 {
			t.Errorf("got %v replicas, want 9 on each node", replicas)
		}
	})
}
