package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// adminFaults are changes by an administrator during the faults. Each is completed, however long
// that takes.
var adminFaults = []fault{
	{"transfer", (*nemesis).transfer},
	{"demote and promote", (*nemesis).demote},
	{"replace a node", (*nemesis).replace},
}

// administer runs the lane of the administrator. It replaces the script after half of the time.
func (n *nemesis) administer(ctx context.Context, number uint64) {
	half, cancel := context.WithTimeout(ctx, n.options.duration/2)
	defer cancel()
	faults := adminFaults
	if n.options.machines {
		faults = machineFaults
	}
	n.lane(half, number, faults)
	begin := time.Since(n.start)
	n.retry("push a script", n.push)
	n.pushToMachines()
	n.record(event{"new script", "all", begin, time.Since(n.start)})
	n.lane(ctx, number+1, faults)
}

// retry repeats an attempt until it succeeds.
func (n *nemesis) retry(what string, attempt func() bool) {
	n.cluster.finding(testcluster.Await(context.Background(), what, attempt))
}

// adminTime is the timeout of the requests of the administrator.
const adminTime = 3 * time.Second

// transfer transfers leadership to a random member, or to one that the leader chooses. It often
// fails.
func (n *nemesis) transfer(r *rand.Rand) (heal func(), whom string) {
	to := core.NodeID(0)
	if r.IntN(2) == 0 {
		to = anyNode(n, r)[0].ID
	}
	ctx, cancel := context.WithTimeout(context.Background(), adminTime)
	defer cancel()
	begin := time.Since(n.start)
	leads, _, err := n.cluster.Admin.Transfer(ctx, to)
	if err != nil {
		n.record(event{"transfer that fails", err.Error(), begin, time.Since(n.start)})
		return nil, ""
	}
	return func() {}, fmt.Sprintf("to %d: %d leads", to, leads)
}

// role returns the role of a node according to the leader: empty if it is not a member, and "?" if
// it is unknown, as between elections and in a joint membership.
func (n *nemesis) role(id core.NodeID) string {
	leader, s := n.cluster.Leader()
	if leader == nil || slices.ContainsFunc(s.Members, func(m core.MemberStatus) bool {
		return m.Outgoing
	}) {
		return "?"
	}
	for _, m := range s.Members {
		if m.ID == id {
			return m.Role
		}
	}
	return ""
}

// changeRole repeats a change of membership until the node has one of the roles.
func (n *nemesis) changeRole(step core.ChangeStep, roles ...string) {
	n.retry(fmt.Sprintf("%s node %d", step.Op, step.Node), func() bool {
		now := n.role(step.Node)
		if now == "?" || slices.Contains(roles, now) {
			return now != "?"
		}
		ctx, cancel := context.WithTimeout(context.Background(), adminTime)
		defer cancel()
		// Refused, unknown or done: the next check of the role shows it.
		_, _, _ = n.cluster.Admin.Change(ctx, core.Change{
			Steps: []core.ChangeStep{step}, Force: step.Op == core.ChangeDemote, // tolerates fewer failures
		})
		return false
	})
}

// demote makes a voter a learner, and then a voter again.
func (n *nemesis) demote(r *rand.Rand) (heal func(), whom string) {
	one := anyNode(n, r)[0]
	n.changeRole(core.ChangeStep{Op: core.ChangeDemote, Node: one.ID}, "learner")
	return func() {
		n.changeRole(core.ChangeStep{Op: core.ChangePromote, Node: one.ID}, "voter")
	}, fmt.Sprint(one.ID)
}

// replace adds a node, and removes another permanently when the new one is a voter.
func (n *nemesis) replace(r *rand.Rand) (heal func(), whom string) {
	return n.replaceNode(anyNode(n, r)[0])
}

func (n *nemesis) replaceNode(old *testcluster.Node) (heal func(), whom string) {
	fresh := n.cluster.newcomer()
	if fresh == nil {
		return nil, ""
	}
	n.changeRole(core.ChangeStep{
		Op: core.ChangeAdd, Node: fresh.ID, Addr: core.Addr(fresh.Addr),
	}, "joining", "learner", "voter")
	n.cluster.finding(n.cluster.start(fresh))
	return func() {
		n.retry("join", func() bool { return n.role(fresh.ID) == "voter" })
		n.changeRole(core.ChangeStep{Op: core.ChangeRemove, Node: old.ID}, "")
		n.cluster.finding(n.cluster.remove(old))
	}, fmt.Sprintf("%d by %d", old.ID, fresh.ID)
}

// push installs the next version of the script, and reports whether it is running.
func (n *nemesis) push() bool {
	next, version := scripting.Source{Name: "chaos.lua", Text: []byte(machine)}, 1
	if n.options.redis {
		next, version = scripting.NewestRedis(), 6
	}
	leader, s := n.cluster.Leader()
	if leader == nil || strings.Contains(s.Machine, fmt.Sprint("v", version+1)) {
		return leader != nil
	}
	next.Text = []byte(strings.Replace(string(next.Text), fmt.Sprint("version = ", version),
		fmt.Sprint("version = ", version+1), 1))
	n.cluster.finding(n.tryPush(next))
	return false
}

// tryPush returns an error only if the machine refuses the script.
func (n *nemesis) tryPush(next scripting.Source) error {
	ctx, cancel := context.WithTimeout(context.Background(), adminTime)
	defer cancel()
	data, err := scripting.EncodeTrial(next, scripting.OldestLanguage, "")
	if err != nil {
		return err
	}
	answer, err := n.ask(ctx, client.Request{Kind: core.RequestQuery, Data: data})
	if err != nil {
		return err
	}
	text, _ := answer["replaces"].(string)
	hash, err := hex.DecodeString(text)
	if err != nil || len(hash) != 32 {
		return nil // no answer
	}
	if data, err = scripting.EncodePush(next, [32]byte(hash)); err != nil {
		return err
	}
	_, err = n.ask(ctx, client.Request{Data: data})
	return err
}

func (n *nemesis) ask(ctx context.Context, r client.Request) (map[string]any, error) {
	reply, err := n.cluster.Admin.Do(ctx, r)
	if failure := new(core.Failure); errors.As(err, &failure) && failure.Code != "version" &&
		failure.Code != "outdated" {
		return nil, fmt.Errorf("push a script: %w", err)
	}
	if err != nil {
		return nil, nil // asked again
	}
	value, err := scripting.DecodeValue(reply.Value)
	answer, _ := value.(map[string]any)
	return answer, err
}
