package whole

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// site is a host with what the harness knows about it.
type site struct {
	*Host
	holds map[string]core.Index // by machine: the entries that its disk is known to have
	exit  error                 // why the node has refused to start, or has stopped by itself
	spare func()                // puts the newest copy of its directory back; nil: there is none
	mend  func()                // puts only the damaged files back; nil: there is no copy

	isEmpty      bool // its data directory is lost, and the node has not run since
	isHarmed     bool // some of its data were lost or damaged in this episode
	isStruck     bool // by a fault of this episode
	isLearner    bool
	hasMoved     bool // the membership has its other port
	isRemoved    bool
	isRetired    bool // it will never run again
	isDismissed  bool // a remedy has retired it
	isMisplaced  bool // the membership has another address for it
	lacksService bool
	port         uint16 // for peers; zero: the usual one
	clock        time.Duration

	routes routeSettings
	secret string // of the webhook

	disk      disk
	volume    *volume // the disk as the newest process sees it
	leftBytes int64   // that another program leaves free; see isFilled
	isFilled  bool    // another program takes all other space
	wasFilled bool    // in this episode

	expires     time.Time // its certificate
	isForeign   bool      // another authority has signed its certificate
	distrustsUs bool      // it trusts another authority
}

// cutLink is a direction in which the network is cut. Node zero is the operator.
type cutLink struct{ from, to core.NodeID }

// newSite returns a host with the next id.
func (w *advisedWorld) newSite() *site {
	s := &site{Host: w.Host(core.NodeID(len(w.sites) + 1)), holds: map[string]core.Index{}}
	w.sites[s.ID], s.disk.size = s, advisedDiskBytes
	w.setSecret(s, senderSecret)
	if w.authority != nil {
		w.authority.install(s.Host)
		w.certify(s, year)
	}
	return s
}

// certify gives a node a certificate of the cluster's authority.
func (w *advisedWorld) certify(s *site, lasts time.Duration) {
	w.authority.issue(s.Host, lasts)
	s.expires, s.isForeign = time.Now().Add(lasts), false
}

func (s *site) hasExpired() bool {
	return !s.expires.IsZero() && time.Now().Add(time.Second).After(s.expires)
}

func (s *site) hasBadTLS() bool { return s.hasExpired() || s.isForeign || s.distrustsUs }

// known returns the hosts that are not retired, ascending.
func (w *advisedWorld) known() (list []*site) {
	for _, id := range slices.Sorted(maps.Keys(w.sites)) {
		if !w.sites[id].isRetired {
			list = append(list, w.sites[id])
		}
	}
	return list
}

func (w *advisedWorld) members() []*site {
	return slices.DeleteFunc(w.known(), func(s *site) bool { return s.isRemoved })
}

// running returns the members that run, or nil.
func (w *advisedWorld) running() (list []*site) {
	w.reap()
	for _, s := range w.members() {
		if s.Node != nil {
			list = append(list, s)
		}
	}
	return list
}

func idsOf(sites []*site) (ids []core.NodeID) {
	for _, s := range sites {
		ids = append(ids, s.ID)
	}
	return ids
}

// reap notes the nodes that have stopped by themselves.
func (w *advisedWorld) reap() {
	w.Pass(0)
	for _, s := range w.known() {
		if s.Node == nil {
			continue
		}
		select {
		case <-s.Done():
			s.exit = s.Close()
			s.process.Kill()
			s.Node = nil
			w.tell("node %d exits: %v", s.ID, s.exit)
		default:
		}
	}
}

// end kills a node, if it runs.
func (w *advisedWorld) end(s *site) {
	w.observe(s)
	w.reap()
	s.Kill()
}

// launch starts a node, unless it runs.
func (w *advisedWorld) launch(s *site) {
	w.reap()
	if s.Node != nil {
		return
	}
	s.disk.outside.Store(0) // a start would wait for room
	if s.exit = s.tryStart(); s.exit != nil {
		w.tell("node %d refuses: %v", s.ID, s.exit)
	} else {
		s.isEmpty = false
	}
	if s.isFilled {
		s.fill()
	}
}

// wipe gives a stopped node an empty directory.
func (s *site) wipe() {
	s.LoseDisk()
	s.isEmpty, s.isHarmed, s.exit, s.holds = true, true, nil, map[string]core.Index{}
}

// setCuts makes some links the only ones that are cut.
func (w *advisedWorld) setCuts(cuts []cutLink) {
	address := func(id core.NodeID) netip.Addr {
		if id == 0 {
			return netip.MustParseAddr(clientsIP)
		}
		return w.Host(id).IP
	}
	w.Heal()
	for _, l := range cuts {
		w.Cut(address(l.from), address(l.to))
	}
	w.cuts = cuts
}

func (w *advisedWorld) isCut(a, b core.NodeID) bool {
	return slices.Contains(w.cuts, cutLink{a, b}) || slices.Contains(w.cuts, cutLink{b, a})
}

func (s *site) isAtOtherAddress() bool { return s.isMisplaced || s.port != 0 && !s.hasMoved }

// hasBadLink reports whether some peer cannot reach a node.
func (w *advisedWorld) hasBadLink(s *site) bool {
	return s.isAtOtherAddress() ||
		slices.ContainsFunc(w.known(), func(o *site) bool { return w.isCut(s.ID, o.ID) })
}
