package whole

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestServerDoesNotGiveUpNodesThatAnswerOnlyClients(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		a := h.CreateMachine("a", adder, 3)
		h.add(1, "a", 1)
		cut, contact := a.Replicas[:2], h.outside(a)[0]
		remove := core.Change{Force: true}
		for _, id := range cut {
			h.Host(id).Kill()
			h.Host(id).Moves++ // the others do not know its peer address
			h.Host(id).Peers = nil
			h.Host(id).Start()
			remove.Steps = append(remove.Steps, core.ChangeStep{Op: core.ChangeRemove, Node: id})
		}
		h.Pass(10 * time.Second)
		change := func() error {
			_, err := h.Host(contact).Do(h.limit(),
				core.Request{Kind: core.RequestChange, Data: directory.Encode(remove)})
			return err
		}
		plan := directory.Request{Verb: directory.Recover, Name: "a", Plan: true}
		h.wantRefusal(h.Ask(contact, plan, nil), "not_lost", "runs")
		h.wantRefusal(change(), "not_lost", "is cut off but runs")
		for _, id := range cut {
			h.Host(id).Kill()
		}
		h.Await("remove", change)
	})
}

func TestServerDoesNotGiveUpANodeThatRefusesItsStatus(t *testing.T) {
	withTenants(t, func(_ *testing.T, y tenancy) {
		y.says("", "1", "access enable", "OK")
		y.Pass(time.Second)
		h := y.Host(3)
		h.Kill()
		h.Moves++ // the others do not know its peer address
		h.Peers = nil
		h.Start()
		y.Pass(10 * time.Second)
		remove := core.Change{Force: true, Steps: []core.ChangeStep{{Op: core.ChangeRemove, Node: 3}}}
		y.gets("root", 1, core.DefaultMachine,
			core.Request{Kind: core.RequestChange, Data: directory.Encode(remove)}, "is cut off but runs")
	})
}

func TestFewerReplicasDoNotIncludeANodeThatHasJustDied(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(t *testing.T, h hosting) {
		a := h.CreateMachine("a", adder, 3)
		contact := h.outside(a)[0]
		operator(h).says("12345", fmt.Sprint("cluster transfer ", contact), "")
		h.Host(a.Leader).Kill()
		var g directory.Group
		h.Check(h.Ask(contact, directory.Request{Verb: directory.Set, Name: "a", Replicas: 1}, &g))
		if slices.Contains(g.Replicas, a.Leader) {
			t.Errorf("got the replicas %v, want none on node %d", g.Replicas, a.Leader)
		}
	})
}
