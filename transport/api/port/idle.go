package port

import (
	"container/list"
	"net"
	"sync/atomic"
	"time"
)

const (
	// stallTime is how long a connection may wait for its client and keep its slot in a full port.
	stallTime = time.Second
	// A full port compares fewLooks connections to find one that has been idle long, and looks at up
	// to manyLooks to find any.
	fewLooks, manyLooks = 16, 1024
	// keptShare: the other ports of the process cannot take 1/keptShare of Config.MaxInProcess.
	keptShare = 8
)

// Phase is what a connection is doing. It decides which one gives way: see Config.HasPhases.
type Phase int64

// The phases. A new connection is Waiting.
const (
	Waiting Phase = iota // for its client to send or to read; it gives way after a second
	Idle                 // between two requests; it gives way first
	Working              // the server has its request; it keeps its slot
	evicted

	phaseBits = 2
)

// Activity records the phase of a connection. Its methods may be called from several goroutines,
// and take no lock.
type Activity struct {
	conn  *conn
	state atomic.Int64  // the Phase, and above phaseBits the age of the port when that began
	place *list.Element // in Port.ring; nil: not there; guarded by Port.mu
}

// ActivityOf returns the activity of a connection that a share has accepted.
func ActivityOf(link net.Conn) *Activity {
	if encrypted, ok := link.(interface{ NetConn() net.Conn }); ok {
		link = encrypted.NetConn()
	}
	return &link.(*conn).activity
}

// Enter begins a phase. It returns false if the connection has given way to another.
func (a *Activity) Enter(p Phase) bool {
	next := int64(p)
	if p != Working {
		next |= int64(time.Since(a.conn.port.began)) << phaseBits
	}
	for was := a.state.Load(); phaseOf(was) != evicted; was = a.state.Load() {
		if a.state.CompareAndSwap(was, next) {
			return true
		}
	}
	return false
}

// IsExcess reports whether the connection is beyond the limit: see core.Protocol.Probes.
func (a *Activity) IsExcess() bool { return a.conn.isExcess }

func phaseOf(state int64) Phase { return Phase(state & (1<<phaseBits - 1)) }

// Evictions returns how many connections a full port has closed: idle ones, and others.
func (p *Port) Evictions() (idle, others uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.evictedIdle, p.evictedOthers
}

// Trim closes connections that the other ports of the process have left no room for.
func (p *Port) Trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.conns)-len(p.excess) > p.limit() {
		if !p.evictByPhase() {
			return
		}
	}
}

// limit returns the number of slots. The caller holds mu, as for the methods below.
func (p *Port) limit() int {
	c := &p.config
	if c.MaxInProcess == 0 {
		return c.MaxConns
	}
	others := c.Budget.Connections() - len(p.conns)
	return min(c.MaxConns, max(c.MaxInProcess-others, c.MaxInProcess/keptShare))
}

// watch lets a connection with a slot give way by its phase.
func (p *Port) watch(c *conn) {
	if p.config.HasPhases {
		c.activity.Enter(Waiting)
		c.activity.place = p.ring.PushBack(c)
	}
}

// evictByPhase closes an idle connection, or else one that has waited for its client for stallTime,
// and reports whether there was one. Of those that it compares, it takes the one whose phase is
// oldest. The ring turns, so the next call goes on with others.
func (p *Port) evictByPhase() bool {
	var victim *conn
	var state int64
	stalled := int64(time.Since(p.began)-stallTime) << phaseBits
	for look := range min(p.ring.Len(), manyLooks) {
		hasIdle := victim != nil && phaseOf(state) == Idle
		if hasIdle && look >= fewLooks {
			break
		}
		c := p.ring.Front().Value.(*conn)
		p.ring.MoveToBack(c.activity.place)
		s := c.activity.state.Load()
		if phaseOf(s) == Idle && (!hasIdle || s < state) ||
			phaseOf(s) == Waiting && !hasIdle && s <= stalled && (victim == nil || s < state) {
			victim, state = c, s
		}
	}
	if victim == nil {
		return false
	}
	if !victim.activity.state.CompareAndSwap(state, int64(evicted)) {
		return p.evictByPhase() // its client has just gone on
	}
	p.expel(victim, phaseOf(state) == Idle)
	return true
}

// expel closes a connection in favour of another.
func (p *Port) expel(c *conn, isIdle bool) {
	if isIdle {
		p.evictedIdle++
	} else {
		p.evictedOthers++
	}
	c.activity.state.Store(int64(evicted))
	p.forget(c)
	_ = c.Conn.Close()
}
