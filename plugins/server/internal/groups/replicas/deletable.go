package replicas

import (
	"errors"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
)

// Batches holds buffers for services that pass on changed copies of their callers' requests.
type Batches struct{ pool sync.Pool }

// Copy returns a copy of the requests, which Submit takes back.
func (b *Batches) Copy(requests []core.Request) *[]core.Request {
	copied, ok := b.pool.Get().(*[]core.Request)
	if !ok {
		copied = new([]core.Request)
	}
	*copied = append((*copied)[:0], requests...)
	return copied
}

// Submit submits a result of Copy, and takes it back.
func (b *Batches) Submit(to core.Service, copied *[]core.Request) {
	to.Submit(*copied)
	clear(*copied)
	b.pool.Put(copied)
}

// deletable is the service of a replica that may be deleted while it has requests. Those that were
// not carried out get a *core.NotLeaderError then, so that clients repeat them.
type deletable struct {
	core.Service
	replica *Replica
	pools   *pools
}

// pools are shared by all replicas of a node.
type pools struct {
	Batches
	callers sync.Pool // of *deletableCaller
}

// Submit implements core.Service.
func (d deletable) Submit(requests []core.Request) {
	copied := d.pools.Copy(requests)
	for i := range *copied {
		c, ok := d.pools.callers.Get().(*deletableCaller)
		if !ok {
			c = new(deletableCaller)
		}
		r := &(*copied)[i]
		*c = deletableCaller{r.Caller, d.replica, d.pools}
		r.Caller = c
	}
	d.pools.Submit(d.Service, copied)
}

// deletableCaller is the core.Leaver of one request of a deletable.
type deletableCaller struct {
	caller  core.Caller
	replica *Replica
	pools   *pools
}

// Replied implements core.Caller.
func (c *deletableCaller) Replied(token uint64, r core.Reply) {
	if r.Err != nil && !c.replica.isOpen.Load() &&
		(errors.Is(r.Err, core.ErrClosed) || errors.Is(r.Err, core.ErrNoGroup)) {
		r = core.Reply{Err: &core.NotLeaderError{}}
	}
	was := *c
	*c = deletableCaller{}
	was.pools.callers.Put(c)
	was.caller.Replied(token, r)
}

// HasLeft implements core.Leaver.
func (c *deletableCaller) HasLeft(token uint64) bool {
	l, ok := c.caller.(core.Leaver)
	return ok && l.HasLeft(token)
}
