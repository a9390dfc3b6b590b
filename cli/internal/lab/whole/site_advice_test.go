package whole_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// advised has cases for the findings of discovery. Package advice reads the causes from this file.
var advised = []struct {
	cause, name string
	zones       []string
	isForming   bool // run begins with hosts that wait
	run         func(adviser)
}{
	{"waiting", "new cluster", noZones(2), true, func(a adviser) { a.follow("waiting", initLine) }},
	{"waiting", "volumes not mounted", noZones(3), false, adviser.forgetVolumes},
	{"forming", "founder down", noZones(3), true, func(a adviser) { a.endFounder(false) }},
	{"forming", "founder lost", noZones(3), true, func(a adviser) { a.endFounder(true) }},
	{"forming", "joiners lost", noZones(3), true, adviser.loseJoiners},
	{"forming", "majority lost", noZones(3), true, adviser.loseFormingMajority},
	{"unreplaced", "start the voter", noZones(3), false, func(a adviser) { a.outlast("start_node") }},
	{"unreplaced", "start a spare", noZones(3), false, func(a adviser) { a.outlast("start_new") }},
	{"healing", "wait", noZones(4), false, func(a adviser) { a.loseHolder("healing", "wait") }},
	{"cannot_heal", "start the node", noZones(3), false, func(a adviser) { a.stall("start_node") }},
	{"cannot_heal", "start a host", noZones(3), false, func(a adviser) { a.stall("start_new") }},
	{"learner_gone", "remove", noZones(3), false, adviser.loseSpare},
	{"moved", "no leader", noZones(5), false, adviser.moveWithoutLeader},
	{"zone_needed", "add", []string{"a", "a", "b"}, false, adviser.crowd},
	{"zone_needed", "exchange", []string{"a", "b", "c"}, false, adviser.removeZone},
	{"zone_needed", "forget", []string{"a", "b", "c"}, false, adviser.giveUpZone},
}

const initLine = "tidelock node init"

// TestAdviceCuresTheFindingsOfDiscovery raises each finding, and follows its advice. The cluster
// must then come to rest with all acknowledged writes, and the finding must be gone.
func TestAdviceCuresTheFindingsOfDiscovery(t *testing.T) {
	for _, c := range advised {
		cure := func(s *whole.Site) {
			s.Allow("shared_zone", "zone_needed") // the case ends with a vote for each host
			a := adviser{s, map[*whole.Host]func(){}}
			c.run(a)
			s.AwaitSettled()
			if f := a.find(c.cause); f != nil {
				s.Check(fmt.Errorf("cluster why still says %+v", f))
			}
		}
		one := siteCase{zones: c.zones, steps: cure}
		if c.isForming {
			one.form, one.steps = cure, nil
		}
		if strings.Contains(c.cause, "heal") {
			one.replaceAfter = 15 * time.Second
		}
		t.Run(c.cause+"/"+c.name, one.run)
	}
}

// adviser follows the advice of cluster why.
type adviser struct {
	*whole.Site
	putBack map[*whole.Host]func() // for the hosts whose volumes are not mounted
}

// find asks why at all hosts, and returns the finding with a cause, or nil.
func (a adviser) find(cause string) *diagnose.Finding {
	var endpoints []string
	for _, h := range a.Hosts {
		endpoints = append(endpoints, h.API)
	}
	out, _ := a.Operate(whole.Patience, "cluster", "why", "--output", "json", "--endpoints",
		strings.Join(endpoints, ",")) // it fails for findings
	var r diagnose.Report
	a.Check(json.Unmarshal([]byte(out), &r))
	for _, f := range r.Findings {
		if f.Cause == cause {
			a.Note("%s %v: %s", f.Cause, f.Nodes, strings.Join(f.Next, "; "))
			return &f
		}
	}
	return nil
}

// follow waits for a finding, and carries out its first remedy whose steps have a text.
func (a adviser) follow(cause, text string) (r diagnose.Remedy) {
	a.Await("cluster why", func() error {
		a.Pass(3 * time.Second)
		f := a.find(cause)
		for i := 0; f != nil && i < len(f.Remedies); i++ {
			if r = f.Remedies[i]; strings.Contains(fmt.Sprint(r.Steps), text) {
				return nil
			}
		}
		return fmt.Errorf("got %+v, want %s with the remedy %s", f, cause, text)
	})
	for _, step := range r.Steps {
		a.take(step)
	}
	return r
}

// moreHosts matches the number of hosts in the text of a step.
var moreHosts = regexp.MustCompile(`on (\d) more host`)

// take takes a step of a remedy.
func (a adviser) take(step diagnose.Step) {
	a.Note("the operator does %s %v %v", step.Act, step.Nodes, step.Command)
	hosts := a.Where(func(h *whole.Host) bool {
		return step.Nodes == nil || slices.Contains(step.Nodes, h.Seen().Node)
	})
	switch step.Act {
	case "see_others": // the case does that
	case "wait":
		a.Pass(15 * time.Second)
	case "await_safe":
		a.AwaitSafe(a.Hosts[0])
	case "start_new":
		n := 1
		if count := moreHosts.FindStringSubmatch(step.Text); count != nil {
			n, _ = strconv.Atoi(count[1]) // it has matched a digit
		}
		for range n {
			if a.Zones[0] == "" {
				addIn(a.Site, "")
			} else {
				addIn(a.Site, fmt.Sprint("z", len(a.Hosts))) // yet another
			}
		}
	case "run":
		a.run(step.Command)
	case "start_node":
		a.Start(hosts...)
	case "reconfigure":
		for _, h := range hosts {
			a.Stop(h)
			a.Start(h)
			a.AwaitSettled()
		}
	case "stop_node":
		a.Stop(hosts...)
	case "set_aside":
		for _, h := range hosts {
			h.LoseDisk()
		}
	case "put_back":
		for _, h := range hosts {
			a.Stop(h)
			a.putBack[h]()
			a.Start(h)
		}
	default:
		a.Check(errors.New("the operator cannot " + step.Act))
	}
}

// run runs init, or changes a member. It stops the host of a member that it removes.
func (a adviser) run(command []string) {
	line := strings.Join(command, " ")
	if line == initLine {
		a.MustInit()
		return
	}
	var op string
	var id core.NodeID
	_, err := fmt.Sscanf(line, "tidelock cluster %s %d", &op, &id)
	a.Check(err)
	_, err = a.Operate(whole.Patience, command[1:]...)
	a.Check(err)
	if op == "remove" {
		a.Drop(a.Host(id))
	}
}

// forgetVolumes restarts all hosts of a cluster without their volumes.
func (a adviser) forgetVolumes() {
	for _, h := range a.Hosts {
		a.Stop(h)
		a.putBack[h] = h.Unmount()
	}
	a.StartAll()
	a.follow("waiting", "put_back")
}

// endFounder kills the founder after another host has joined it.
func (a adviser) endFounder(losesVolume bool) {
	founder := a.Founder()
	defer a.InitUntil(2)()
	a.Kill(founder)
	if !losesVolume {
		a.follow("forming", "start_node")
		return
	}
	founder.LoseDisk()
	a.formAgain()
}

// loseJoiners destroys the two hosts that have joined the founder, before they vote.
func (a adviser) loseJoiners() {
	founder := a.Founder()
	defer a.InitUntil(whole.MinVoters)()
	for _, h := range a.Where(func(h *whole.Host) bool { return h != founder }) {
		a.Drop(h)
	}
	a.follow("forming", "start_new")
}

// loseFormingMajority destroys all volumes but that of one joiner, which knows both other members.
// For all it knows, those have served.
func (a adviser) loseFormingMajority() {
	founder := a.Founder()
	defer a.InitUntil(whole.MinVoters)()
	knowsAll := func(h *whole.Host) bool {
		return h != founder && len(h.Group().Members) == whole.MinVoters
	}
	a.Await("join", func() error {
		if len(a.Where(knowsAll)) == 0 {
			return errors.New("no joiner knows all members")
		}
		return nil
	})
	survivor := a.Where(knowsAll)[0]
	for _, h := range a.Where(func(h *whole.Host) bool { return h != survivor }) {
		a.Kill(h)
		h.LoseDisk()
	}
	if a.formAgain() == nil {
		a.Check(errors.New("the remedy names no loss"))
	}
}

// formAgain follows the advice for a cluster that can never form, and returns its loss.
func (a adviser) formAgain() *diagnose.Loss {
	loss := a.follow("forming", "set_aside").Loses
	a.EndUnformed()
	a.follow("waiting", initLine)
	return loss
}

// outlast has a voter be down until its exchange is due, without a spare.
func (a adviser) outlast(remedy string) {
	dead := a.Hosts[0]
	a.Kill(dead)
	a.Pass(a.ExchangeAfter())
	a.follow("unreplaced", remedy)
	a.AwaitSettled()
	if dead.Node == nil {
		a.Drop(dead)
	}
}

// loseHolder kills a host with a replica, and follows the advice until the cluster has healed.
func (a adviser) loseHolder(cause, remedy string) {
	dead := a.Host(createShop(a.Site).Replicas[0])
	a.Kill(dead)
	a.follow(cause, remedy)
	if dead.Node == nil {
		a.Drop(dead)
	}
	if len(a.Hosts) < len(a.Zones) {
		a.Start(a.Add()) // for the vote
	}
	a.AwaitSettled()
	a.Adopt()
	a.AwaitHealed()
}

// stall is loseHolder without a node that could take the replica.
func (a adviser) stall(remedy string) { a.loseHolder("cannot_heal", remedy) }

// loseSpare destroys a host that has neither a vote nor a replica.
func (a adviser) loseSpare() {
	createShop(a.Site)
	h := a.NewMember()
	a.Start(h)
	a.AwaitSettled()
	a.Kill(h)
	a.follow("learner_gone", "cluster remove")
}

// moveWithoutLeader moves one of the two voters that run, so that no leader records its address.
func (a adviser) moveWithoutLeader() {
	a.Kill(a.Hosts[1:]...)
	move(a.Site, a.Hosts[1], a.NewAddress())
	a.follow("moved", "see_others")
	a.follow("no_quorum", "start_node")
}

// crowd grows a cluster from two zones to three, while one of them keeps its majority.
func (a adviser) crowd() {
	addIn(a.Site, "a")
	addIn(a.Site, "c")
	a.AwaitSettled()
	a.Adopt()
	a.follow("zone_needed", "start_new")
	a.AwaitSettled()
	a.follow("zone_needed", "cluster demote")
}

// loseZone removes the dead voter of zone c, so that a spare gives zone a the majority.
func (a adviser) loseZone() {
	addIn(a.Site, "a")
	a.AwaitSettled()
	id := a.Hosts[2].Seen().Node
	a.Kill(a.Hosts[2])
	a.Pass(3 * time.Second)
	a.run([]string{"tidelock", "cluster", "remove", fmt.Sprint(id)})
	a.AwaitSettled()
	a.Adopt()
}

// removeZone loses a zone, and spreads the voters over three zones again.
func (a adviser) removeZone() {
	a.loseZone()
	a.follow("zone_needed", "start_new")
	a.AwaitSettled()
	a.follow("zone_needed", "cluster demote")
}

// giveUpZone loses a zone, and stays in the other two.
func (a adviser) giveUpZone() {
	a.loseZone()
	a.follow("zone_needed", "reconfigure")
}
