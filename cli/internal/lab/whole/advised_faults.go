package whole

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// mishap is a fault that stays until the operator cures it. It reports whether it could strike.
type mishap struct {
	name   string
	weight int
	strike func(w *advisedWorld, s *site) bool
}

var mishaps = []mishap{
	{"kill", 4, func(w *advisedWorld, s *site) bool { w.end(s); return true }},
	{"kill all", 1, (*advisedWorld).killAll},
	{"cut a link", 2, (*advisedWorld).cutOne},
	{"isolate", 2, (*advisedWorld).isolate},
	{"cut the operator off", 1, (*advisedWorld).cutOperator},
	{"lose a disk", 3, (*advisedWorld).loseDisk},
	{"replace a host", 3, (*advisedWorld).replaceHost},
	{"lose a majority", 2, (*advisedWorld).loseMajority},
	{"put an older copy back", 2, (*advisedWorld).setBack},
	{"damage a snapshot", 3, (*advisedWorld).damageSnapshot},
	{"damage the list of replicas", 3, (*advisedWorld).damageList},
	{"remove by force", 3, (*advisedWorld).removeByForce},
	{"let a certificate expire", 4, func(w *advisedWorld, s *site) bool { return w.expire(s) }},
	{"let all certificates expire", 4, func(w *advisedWorld, _ *site) bool {
		return w.expire(w.members()...)
	}},
	{"let a certificate age", 1, (*advisedWorld).age},
	{"use another authority", 3, (*advisedWorld).useOtherAuthority},
	{"move to another port", 1, (*advisedWorld).movePort},
	{"give the address of a stranger", 2, (*advisedWorld).misplace},
	{"set a clock", 1, (*advisedWorld).setClock},
	{"forget the service", 1, (*advisedWorld).forgetService},
	{"stop the service", 1, (*advisedWorld).stopService},
	{"stop the issuer", 1, (*advisedWorld).stopIssuer},
	{"fail one call", 2, (*advisedWorld).failOneCall},
	{"push a function that crashes", 2, (*advisedWorld).pushFlaw},
	{"fill a disk", 3, (*advisedWorld).fillDisk},
	{"lose the incarnations", 1, (*advisedWorld).loseIncarnations},
}

// strike injects a fault, half of the time at the node of the machine with one replica or at a
// leader. Clients then write what they can.
func (w *advisedWorld) strike() {
	var urn []mishap
	for _, m := range mishaps {
		urn = append(urn, slices.Repeat([]mishap{m}, m.weight)...)
	}
	for {
		m, s := pick(w.r, urn...), pick(w.r, w.members()...)
		way := w.r.IntN(4)
		for _, o := range w.running() {
			w.observe(o)
			if way == 0 && o.holds["one"] > 0 || way == 1 && o.Group().Role == "leader" {
				s = o
			}
		}
		if m.strike(w, s) {
			w.Faults[m.name]++
			s.isStruck = true
			w.tell("FAULT %s: node %d", m.name, s.ID)
			break
		}
	}
	if w.r.IntN(2) == 0 {
		w.Pass(time.Second)
		_ = w.writeAll(300 * time.Millisecond) // the fault may prevent it
		w.Pass(1500 * time.Millisecond)
	}
}

// isIntact reports whether no fault has struck in this episode that may keep a command from
// succeeding.
func (w *advisedWorld) isIntact() bool {
	return w.cuts == nil && !slices.ContainsFunc(w.known(), func(s *site) bool {
		return s.Node == nil || s.isHarmed || s.isRemoved || s.hasBadTLS() || w.hasBadLink(s) ||
			s.isFilled
	})
}

// canCallOut is isIntact, and all nodes have the service too.
func (w *advisedWorld) canCallOut() bool {
	lacks := func(s *site) bool { return s.lacksService }
	return w.isIntact() && !slices.ContainsFunc(w.known(), lacks)
}

// mayHarm reports whether a voter with all its data is left without some nodes. Otherwise only a
// backup of the whole cluster would help.
func (w *advisedWorld) mayHarm(victims ...*site) bool {
	return !slices.ContainsFunc(victims, func(s *site) bool { return s.isHarmed }) &&
		slices.ContainsFunc(w.members(), func(s *site) bool {
			return !s.isHarmed && !s.isLearner && !slices.Contains(victims, s)
		})
}

func (w *advisedWorld) killAll(*site) bool {
	for _, s := range w.members() {
		w.end(s)
	}
	return true
}

func (w *advisedWorld) cutOne(s *site) bool {
	o := pick(w.r, w.members()...)
	if o == s {
		return false
	}
	w.setCuts(append(w.cuts, []cutLink{{s.ID, o.ID}, {o.ID, s.ID}}[:1+w.r.IntN(2)]...))
	return true
}

func (w *advisedWorld) isolate(s *site) bool {
	for _, o := range w.members() {
		if o != s {
			w.setCuts(append(w.cuts, cutLink{s.ID, o.ID}, cutLink{o.ID, s.ID}))
		}
	}
	return true
}

func (w *advisedWorld) cutOperator(s *site) bool {
	w.setCuts(append(w.cuts, cutLink{0, s.ID}, cutLink{s.ID, 0}))
	return true
}

func (w *advisedWorld) loseDisk(s *site) bool {
	if !w.mayHarm(s) {
		return false
	}
	w.end(s)
	s.wipe()
	return true
}

// replaceHost starts a node as before on a new host, whose firewall may lack a rule.
func (w *advisedWorld) replaceHost(s *site) bool {
	if slices.ContainsFunc(w.known(), func(o *site) bool { return o.isHarmed }) || !w.loseDisk(s) {
		return false // two empty nodes with --peers may begin a cluster, as the manual says
	}
	if w.r.IntN(2) == 0 {
		w.isolate(s)
	}
	w.launch(s)
	return true
}

func (w *advisedWorld) loseMajority(s *site) bool {
	others := slices.DeleteFunc(w.members(), func(o *site) bool { return o == s || o.isLearner })
	victims := append(others[:(len(others)+1)/2], s)
	if !w.mayHarm(victims...) {
		return false
	}
	for _, s := range victims {
		w.end(s)
		s.wipe()
	}
	return true
}

// setBack replaces a directory by a copy from before its last start. The newest may be kept.
func (w *advisedWorld) setBack(s *site) bool {
	if !w.isIntact() {
		return false // the others have to see the start
	}
	w.end(s)
	putBack := w.copyOf(s)
	w.launch(s)
	w.Pass(settleTime)
	_ = w.writeAll(time.Second) // there may be an election
	w.Pass(time.Second)
	w.end(s)
	if w.r.IntN(2) == 0 {
		s.spare = w.copyOf(s)
	}
	putBack()
	s.isHarmed, w.isSetBack = true, true
	w.launch(s)
	return true
}

// copyOf copies the directory of a stopped node, and returns the function that puts the copy back.
func (w *advisedWorld) copyOf(s *site) (putBack func()) {
	copied, holds := s.dir()+".copy", maps.Clone(s.holds)
	w.check(os.CopyFS(copied, os.DirFS(s.dir())))
	return func() {
		s.LoseDisk()
		w.check(os.Rename(copied, s.dir()))
		s.holds, s.exit = holds, nil
	}
}

// spoil damages files of a stopped node, and starts it. A copy of the intact directory may be kept.
func (w *advisedWorld) spoil(s *site, how spoiler, paths ...string) {
	if w.r.IntN(4) == 0 {
		w.keepCopies(s, paths)
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		w.check(err)
		if spoiled := how.spoil(content, w.r.IntN); spoiled != nil {
			w.check(os.WriteFile(path, spoiled, 0o600))
		} else {
			w.check(os.Remove(path))
		}
	}
	s.isHarmed = true
	w.launch(s)
}

// keepCopies lets the operator put back the directory of a stopped node, or some of its files.
func (w *advisedWorld) keepCopies(s *site, paths []string) {
	intact := map[string][]byte{}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		w.check(err)
		intact[strings.TrimPrefix(path, s.dir())] = content
	}
	s.spare, s.mend = w.copyOf(s), func() {
		for name, content := range intact {
			w.check(os.WriteFile(s.dir()+name, content, 0o600))
		}
	}
}

// snapshotsOf returns the files of a group's snapshots on a host.
func (w *advisedWorld) snapshotsOf(s *site, g core.GroupID) []string {
	pattern := fmt.Sprintf("snapshot-%016x-*.snap", uint64(g))
	paths, err := filepath.Glob(filepath.Join(nodedir.Snapshots(s.dir()), pattern))
	w.check(err)
	return paths
}

func (w *advisedWorld) damageSnapshot(s *site) bool {
	if s.Node == nil || !w.mayHarm(s) {
		return false
	}
	name, group := pick(w.r, w.machines...), core.DefaultGroup
	if name != core.DefaultMachine {
		var census directory.Census
		w.check(w.Ask(s.ID, directory.Request{Verb: directory.Survey, Stale: true}, &census))
		group = census.Directory.Find(name, directory.Ready).ID
	}
	if w.snapshotsOf(s, group) == nil {
		return false
	}
	w.end(s)
	w.spoil(s, pick(w.r, spoilers...), w.snapshotsOf(s, group)...)
	delete(s.holds, name)
	return true
}

func (w *advisedWorld) damageList(s *site) bool {
	if !w.mayHarm(s) || s.holds["one"]+s.holds["all"] == 0 {
		return false
	}
	w.end(s)
	w.spoil(s, pick(w.r, spoilers[1:]...), filepath.Join(s.dir(), nodedir.ReplicasName))
	return true
}

func (w *advisedWorld) loseIncarnations(s *site) bool {
	if !w.isIntact() {
		return false // the others have to know the last start
	}
	w.Pass(time.Second)
	w.end(s)
	path := filepath.Join(s.dir(), nodedir.RunsName)
	if w.r.IntN(4) == 0 {
		w.keepCopies(s, []string{path})
	}
	w.check(os.Remove(path))
	s.isHarmed = true
	w.launch(s)
	return true
}

// removeByForce removes a node while it is down. It may come back.
func (w *advisedWorld) removeByForce(s *site) bool {
	voters := slices.DeleteFunc(w.members(), func(o *site) bool { return o.isLearner })
	if !w.isIntact() || !s.isLearner && len(voters) < 3 {
		return false // the others have to commit the removal
	}
	w.end(s)
	w.Pass(5 * time.Second)
	s.isRemoved = true
	w.must("cluster", "remove", fmt.Sprint(s.ID), "--force")
	if w.r.IntN(3) > 0 {
		w.launch(s)
	}
	return true
}

func (w *advisedWorld) expire(victims ...*site) bool {
	if w.authority == nil {
		return false
	}
	for _, s := range victims {
		w.certify(s, 2*time.Second)
	}
	for _, s := range victims { // it reads its files for a new connection
		_, _ = w.command(w.flags(asking{endpoints: []*site{s}}, "status", "--timeout=500ms"))
	}
	w.Pass(settleTime)
	return true
}

func (w *advisedWorld) age(s *site) bool {
	if w.authority != nil {
		w.certify(s, 24*time.Hour)
	}
	return w.authority != nil
}

// useOtherAuthority restarts a node with a certificate of another authority, or with that authority
// as the one to trust.
func (w *advisedWorld) useOtherAuthority(s *site) bool {
	if w.authority == nil {
		return false
	}
	w.end(s)
	if other := w.newAuthority("theirs"); w.r.IntN(2) == 0 {
		other.issue(s.Host, year)
		s.expires, s.isForeign = time.Now().Add(year), true
	} else {
		other.install(s.Host)
		s.distrustsUs = true
	}
	if !s.isEmpty {
		w.launch(s)
	}
	return true
}

func (w *advisedWorld) movePort(s *site) bool {
	if !w.isIntact() || s.port != 0 || s.taken.IsValid() {
		return false
	}
	w.end(s)
	s.port = 9500
	w.launch(s)
	return true
}

// misplace gives a member the address of a node that belongs to no cluster yet.
func (w *advisedWorld) misplace(s *site) bool {
	if !w.isIntact() {
		return false
	}
	stranger := w.newSite()
	stranger.Peers, stranger.Join, stranger.isRetired = []core.NodeID{99}, true, true
	stranger.Start()
	_, _ = w.command(w.flags(asking{endpoints: w.members(), hasToken: true}, "cluster", "address",
		fmt.Sprint(s.ID), stranger.PeerAddr(), "--force", "--timeout=1s")) // the reply may be lost
	w.Pass(time.Second)
	s.isMisplaced = slices.ContainsFunc(w.members(), func(o *site) bool {
		return slices.ContainsFunc(o.Group().Members, func(m core.MemberStatus) bool {
			return string(m.Addr) == stranger.PeerAddr()
		})
	})
	return true
}

func (w *advisedWorld) setClock(s *site) bool {
	if slices.ContainsFunc(w.known(), func(o *site) bool { return o.clock != 0 }) {
		return false
	}
	s.clock = pick(w.r, 3*time.Second, -3*time.Second)
	s.SetClock(s.clock)
	return true
}

func (w *advisedWorld) forgetService(s *site) bool {
	if s.Node == nil {
		return false
	}
	w.end(s)
	s.lacksService = true
	w.launch(s)
	return true
}

// stopIssuer restarts a node, so that it forgets the keys, while the issuer fails.
func (w *advisedWorld) stopIssuer(s *site) bool {
	if s.Node == nil {
		return false
	}
	w.issuer.Set(0, true)
	w.hasIssuerFailed = true
	w.reboot(s)
	return true
}

func (w *advisedWorld) stopService(s *site) bool {
	if !w.canCallOut() {
		return false
	}
	w.isServiceDown.Store(true)
	_, _ = s.call(pick(w.r, w.machines...), "notify", settleTime, "hello") // there may be an election
	w.Pass(11 * time.Second)
	return true
}
