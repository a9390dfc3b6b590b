package discovered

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

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// advised has cases for the findings of discovery. Package advice reads the causes from this file.
var advised = []struct {
	cause, name string
	hosts       int
	run         func(adviser)
}{
	{"waiting", "new cluster", 2, func(a adviser) { a.follow("waiting", "raft-node init") }},
	{"waiting", "volumes not mounted", 3, adviser.forgetVolumes},
	{"forming", "founder down", 3, func(a adviser) { a.endFounder(false) }},
	{"forming", "founder lost", 3, func(a adviser) { a.endFounder(true) }},
	{"forming", "joiners lost", 3, adviser.loseJoiners},
	{"forming", "majority lost", 3, adviser.loseFormingMajority},
	{"unreplaced", "start the voter", 3, func(a adviser) { a.outlastExchange("start_node") }},
	{"unreplaced", "start a spare", 3, func(a adviser) { a.outlastExchange("start_new") }},
	{"moved", "no leader", 5, adviser.moveWithoutLeader},
	{"zone_needed", "add", 0, func(a adviser) { a.crowdZone("start_new") }},
	{"zone_needed", "remove", 0, func(a adviser) { a.crowdZone("or shrink") }},
}

// TestAdviceCuresTheFindingsOfDiscovery raises each finding, and follows its advice. The cluster
// must then come to rest with all acknowledged writes, and the finding must be gone.
func TestAdviceCuresTheFindingsOfDiscovery(t *testing.T) {
	for _, c := range advised {
		t.Run(c.cause+"/"+c.name, func(t *testing.T) {
			withWorld(t, optionsOf(t, *first, map[string]int{}), func(s *site) {
				for range c.hosts {
					s.addHost().start()
				}
				a := adviser{s, map[*host]*volume{}}
				c.run(a)
				s.rest()
				f := a.find(c.cause)
				s.require(f == nil, ruleRest, "cluster why still says %+v", f)
			})
		})
	}
}

// adviser follows the advice of cluster why.
type adviser struct {
	*site
	unmounted map[*host]*volume
}

// find asks why at all hosts, and returns the finding with a cause, or nil.
func (a adviser) find(cause string) *diagnose.Finding {
	var endpoints []string
	for _, h := range a.hosts {
		endpoints = append(endpoints, h.api())
	}
	out, err := a.operate("cluster why --output json --endpoints", strings.Join(endpoints, ","))
	var r diagnose.Report
	a.require(json.Unmarshal([]byte(out), &r) == nil, ruleRest, "there is no report: %v", err)
	for _, f := range r.Findings {
		if f.Cause == cause {
			a.note("%s %v: %s", f.Cause, f.Nodes, strings.Join(f.Next, "; "))
			return &f
		}
	}
	return nil
}

// follow waits for a finding, and carries out its first remedy whose steps have a text.
func (a adviser) follow(cause, text string) (r diagnose.Remedy) {
	a.await(restTime, func() error {
		a.pass(3 * time.Second)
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
	a.note("the operator does %s %v %v", step.Act, step.Nodes, step.Command)
	hosts := a.where(func(h *host) bool {
		return step.Nodes == nil || slices.Contains(step.Nodes, h.id())
	})
	switch step.Act {
	case "see_others": // the case does that
	case "wait":
		a.pass(15 * time.Second)
	case "start_new":
		n := 1
		if count := moreHosts.FindStringSubmatch(step.Text); count != nil {
			n, _ = strconv.Atoi(count[1]) // it has matched a digit
		}
		for range n {
			a.addHost().start()
		}
	case "run":
		a.run(step.Command)
	default:
		for _, h := range hosts {
			a.actOn(h, step.Act)
		}
	}
}

// run runs init, or removes a node and stops its host.
func (a adviser) run(command []string) {
	line := strings.Join(command, " ")
	if line == "raft-node init" {
		a.mustInit()
		return
	}
	var id core.NodeID
	_, err := fmt.Sscanf(line, "raft-client cluster remove %d", &id)
	a.Check(err)
	a.truth.removing[id] = true
	_, err = a.operate(strings.Join(command[1:], " "))
	a.Check(err)
	a.dropHost(a.truth.hosts[id])
}

func (a adviser) actOn(h *host, act string) {
	switch act {
	case "start_node":
		h.start()
	case "stop_node":
		h.stop()
	case "set_aside":
		h.volume = a.newVolume()
	case "put_back":
		h.stop()
		h.volume = a.unmounted[h]
		h.start()
	default:
		a.Check(errors.New("the operator cannot " + act))
	}
}

func (a adviser) form() {
	a.mustInit()
	a.rest()
}

// forgetVolumes restarts all hosts of a cluster without their volumes.
func (a adviser) forgetVolumes() {
	a.form()
	for _, h := range a.hosts {
		h.stop()
		a.unmounted[h], h.volume = h.volume, a.newVolume()
	}
	a.startAll()
	a.follow("waiting", "put_back")
}

// endFounder kills the founder after another host has joined it.
func (a adviser) endFounder(losesVolume bool) {
	founder := a.founder()
	defer a.initUntil(2)()
	founder.kill()
	if !losesVolume {
		a.follow("forming", "start_node")
		return
	}
	founder.volume = a.newVolume()
	a.formAgain()
}

// loseJoiners destroys the two hosts that have joined the founder, before they vote.
func (a adviser) loseJoiners() {
	founder := a.founder()
	defer a.initUntil(minVoters)()
	for _, h := range a.where(func(h *host) bool { return h != founder }) {
		a.dropHost(h)
	}
	a.follow("forming", "start_new")
}

// loseFormingMajority destroys all volumes but that of one joiner, which knows both other members.
// For all it knows, those have served.
func (a adviser) loseFormingMajority() {
	founder := a.founder()
	defer a.initUntil(minVoters)()
	knowsAll := func(h *host) bool {
		g, _ := h.status.Group(core.DefaultGroup)
		return h != founder && len(g.Members) == minVoters
	}
	a.await(restTime, func() error {
		if len(a.where(knowsAll)) == 0 {
			return errors.New("no joiner knows all members")
		}
		return nil
	})
	survivor := a.where(knowsAll)[0]
	for _, h := range a.where(func(h *host) bool { return h != survivor }) {
		h.kill()
		h.volume = a.newVolume()
	}
	a.require(a.formAgain() != nil, ruleWrites, "the remedy names no loss")
}

// formAgain follows the advice for a cluster that can never form, and returns its loss.
func (a adviser) formAgain() *diagnose.Loss {
	loss := a.follow("forming", "set_aside").Loses
	a.require(a.ledger.total() == 0, ruleWrites, "acknowledged writes are set aside")
	a.endHistory()
	a.truth.highest = 0
	a.follow("waiting", "raft-node init")
	return loss
}

// outlastExchange has a voter be down for longer than replaceAfter, without a spare.
func (a adviser) outlastExchange(remedy string) {
	a.form()
	a.hosts[0].kill()
	resume := a.hush()
	a.pass(replaceAfter)
	resume()
	a.follow("unreplaced", remedy)
}

// moveWithoutLeader moves one of the two voters that run, so that no leader records its address.
func (a adviser) moveWithoutLeader() {
	a.form()
	for _, h := range a.hosts[1:] {
		h.kill()
	}
	a.hosts[1].ip = a.newIP()
	a.publish()
	a.hosts[1].start()
	a.follow("moved", "see_others")
	a.follow("no_quorum", "start_node")
}

// crowdZone grows a cluster from two zones to three, while one of them keeps its majority.
func (a adviser) crowdZone(remedy string) {
	for i, zone := range []string{"a", "a", "b", "a", "c"} {
		h := a.addHost()
		h.zone = zone
		h.start()
		if i == minVoters-1 {
			a.form()
		}
	}
	a.rest()
	a.zones = 3 // a new host is in yet another
	a.follow("zone_needed", remedy)
}
