package whole

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// shortDay stands for the 24 hours after which a silent learner is removed.
	shortDay = 30 * time.Second
	// leaveTime is enough for an election and a removal.
	leaveTime = 5 * time.Second
)

// farm is an estate whose hosts a platform replaces. It has a named machine.
type farm struct {
	*estate
	living []*Host // oldest first
}

func withFarm(t *testing.T, test func(*farm)) {
	shorten := func(c *server.Config) { c.Development.RemoveAfter = shortDay }
	Run(t, Options{Script: teller, Adjust: shorten}, func(t *testing.T, c *Cluster) {
		c.Site = (&World{Cluster: c}).newSite(Discovery{ReplaceAfter: 5 * time.Second})
		f := &farm{estate: &estate{Site: c.Site, t: t}}
		f.living = f.add(MinVoters)
		f.run(f.living...)
		wait, _ := f.Init(f.living[0], 0, Patience)
		f.Check(wait())
		must(f.operate(f.living, "machine", "create", "shop", "--script", "kv"))
		test(f)
	})
}

// says checks a part of the output of raft-client at the living hosts.
func (f *farm) says(line, want string) {
	f.t.Helper()
	operator{f.Cluster}.says("", line+" --endpoints "+strings.Join(apisOf(f.living), ","), want)
}

// join starts an empty host, and waits until it is a spare.
func (f *farm) join(h *Host) core.NodeID {
	f.t.Helper()
	f.living = append(f.living, h)
	f.publish(f.living)
	f.run(h)
	if d := h.Status().Discovery; d.State != core.DiscoveryMember {
		f.t.Fatalf("the host at %v is %s: %s", h.IP, d.State, d.Reason)
	}
	return h.Status().Node
}

// unplug kills hosts, and takes them out of DNS.
func (f *farm) unplug(hosts ...*Host) {
	kill(hosts...)
	f.living = slices.DeleteFunc(slices.Clone(f.living), func(h *Host) bool { return h.Node == nil })
	f.publish(f.living)
}

// replace lets a host take the place of the oldest, which it returns with an empty volume.
func (f *farm) replace(by *Host) (old *Host) {
	f.t.Helper()
	f.join(by)
	old = f.living[0]
	f.unplug(old)
	old.LoseDisk()
	return old
}

// drill restores a backup on empty hosts, under a DNS name of their own. end empties them again.
func (f *farm) drill(hosts ...*Host) (end func()) {
	f.t.Helper()
	names := f.newNames("")
	names.name = "staging.example.org"
	names.publish(hosts)
	for _, h := range hosts {
		h.names = names
	}
	f.restore(f.save(f.living[0]), "", hosts[len(hosts)-1])
	f.run(hosts...)
	f.wantWriters(hosts, len(hosts))
	return func() {
		for _, h := range hosts {
			h.Kill()
			h.LoseDisk()
			h.names = f.Names
		}
	}
}

// wantMembers checks that the members are the living hosts and some silent ones.
func (f *farm) wantMembers(when string, silent ...core.NodeID) {
	f.t.Helper()
	var got []core.NodeID
	for _, m := range f.living[0].Group().Members {
		got = append(got, m.ID)
	}
	want := slices.Clone(silent)
	for _, h := range f.living {
		want = append(want, h.Status().Node)
	}
	slices.Sort(want)
	if !slices.Equal(got, want) {
		f.t.Fatalf("%s: got the members %v, want %v", when, got, want)
	}
}

// wantFindings checks that cluster why at some hosts succeeds, and has just some causes.
func (f *farm) wantFindings(when string, at []*Host, want ...string) {
	f.t.Helper()
	out, err := f.operate(at, "cluster", "why", "--output", "json")
	var report struct{ Findings []diagnose.Finding }
	f.Check(json.NewDecoder(strings.NewReader(out)).Decode(&report))
	var got []string
	for _, finding := range report.Findings {
		got = append(got, finding.Cause)
	}
	if err != nil || !slices.Equal(got, want) {
		f.t.Fatalf("%s: got %q and %v, want %q\n%s", when, got, err, want, out)
	}
}

// TestYearOfReplacementsNeedsNoOperator has seven addresses. Each quarter, a drill takes that of
// the host which was just replaced, and runs until the next host has joined.
func TestYearOfReplacementsNeedsNoOperator(t *testing.T) {
	withFarm(t, func(f *farm) {
		f.says("put tea green --on-machine shop", "OK")
		free, endDrill := []*Host{f.newHost(), f.newHost(), f.newHost(), f.newHost()}, func() {}
		for week := 1; week <= 52; week++ {
			when, id := fmt.Sprint("week ", week), f.living[0].Status().Node
			free = append(free[1:], f.replace(free[0]))
			dayEnds := time.Now().Add(shortDay)
			endDrill()
			endDrill = func() {}
			if week%13 == 6 {
				endDrill = f.drill(free[3], free[2], free[1])
			}
			f.Pass(time.Until(dayEnds) - leaveTime)
			f.wantMembers(when+", before the day ends", id)
			f.wantFindings(when+", before the day ends", f.living, "learner_gone")
			f.Pass(2 * leaveTime)
			f.wantMembers(when)
			f.wantFindings(when, f.living)
		}
		f.wantWriters(f.living, MinVoters)
		f.says("get tea --on-machine shop", "green")
	})
}

func TestDrillUnderAnotherNameIsAStranger(t *testing.T) {
	withFarm(t, func(f *farm) {
		old := f.replace(f.newHost())
		f.drill(old, f.newHost(), f.newHost())
		f.wantFindings("at the address of a learner", f.living, "learner_gone")
		f.Pass(shortDay)
		outdated := slices.Concat([]*Host{old}, f.living)
		f.publish(outdated)
		f.Pass(noticeTime)
		f.wantFindings("in outdated DNS", outdated, "wrong_cluster")
		if out, _ := f.operate([]*Host{old}, "cluster", "why"); strings.Contains(out, "other_history") {
			t.Errorf("the drill reports production: %s", out)
		}
		fresh := f.add(1)[0]
		f.run(fresh)
		f.living = append(f.living, fresh)
		f.wantMembers("after a join")
		f.wantWriters(f.living, len(f.living))
	})
}

// No node that runs at the end has seen any of the learners since its start.
func TestOnlyALearnerWithoutFlagsOrADrainLeaves(t *testing.T) {
	withFarm(t, func(f *farm) {
		var silent []core.NodeID
		abandon := func(prepare func(*Host, core.NodeID)) *Host {
			h := f.newHost()
			id := f.join(h)
			prepare(h, id)
			f.unplug(h)
			silent = append(silent, id)
			return h
		}
		restart := func(h *Host) { h.Kill(); f.run(h) }
		abandon(func(h *Host, _ core.NodeID) { h.IsLearner = true; restart(h) })
		abandon(func(h *Host, id core.NodeID) { h.fixedID = id; restart(h) })
		abandon(func(_ *Host, id core.NodeID) {
			must(f.operate(f.living, "cluster", "drain", fmt.Sprint(id)))
		})
		plain := abandon(func(*Host, core.NodeID) {})
		f.Pass(shortDay / 2)
		kill(f.living...)
		f.run(f.living...)
		f.Pass(shortDay - noticeTime - leaveTime)
		f.wantMembers("within a day of the election", silent...)
		f.Pass(2 * leaveTime)
		f.wantMembers("a day after the election", silent[:3]...)

		f.says(fmt.Sprint("cluster remove ", silent[3]), "OK")
		id, voter := f.join(plain), f.living[0].Status().Node
		if id <= silent[3] {
			t.Errorf("the host has returned as node %d", id)
		}
		f.says(fmt.Sprint("cluster drain ", voter), "OK") // so that the next removal needs moves
		f.says(fmt.Sprint("cluster drain ", voter, " --cancel"), "OK")
		f.says(fmt.Sprint("cluster remove ", silent[3], " ", id), "move to other nodes first")
		f.unplug(plain)
		f.Pass(time.Second)
		f.wantMembers("after the removal", silent[:3]...)
	})
}
