package routes

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// confirmTime is how old a table may be by which the node refuses a request, or puts its
// credentials into the log.
const confirmTime = time.Second

// table is the node's copy of the routes of a machine. A request that it matches needs no newer
// one, because the machine refuses a request that was matched by other routes than its own.
type table struct {
	*reserved.RouteTable
	service core.Service       // nil: there is no such machine, and no route
	asked   core.Instant       // when the linearizable query began that returned it
	counts  map[string]*counts // by pattern
}

// machine is a machine that the port serves.
type machine struct {
	name    string
	table   atomic.Pointer[table] // nil: not read yet
	reading chan struct{}         // has an element while a request reads the table
}

// tableSince returns a table that a leader has confirmed at or after an instant. Requests that need
// one at the same time share a query.
func (s *Server) tableSince(ctx context.Context, m *machine, since core.Instant) (*table, error) {
	if t := m.table.Load(); t != nil && t.asked >= since {
		return t, nil
	}
	ctx, cancel := context.WithTimeout(ctx, api.DefaultTimeout)
	defer cancel()
	select {
	case m.reading <- struct{}{}:
		defer func() { <-m.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	old := m.table.Load()
	if old != nil && old.asked >= since {
		return old, nil
	}
	t, err := s.readTable(ctx, m.name)
	if err != nil {
		return nil, err
	}
	for _, route := range t.All() {
		t.counts[route.Pattern] = new(counts)
		if old != nil && old.counts[route.Pattern] != nil {
			t.counts[route.Pattern] = old.counts[route.Pattern]
		}
	}
	m.table.Store(t)
	return t, nil
}

// readTable asks a machine for its routes.
func (s *Server) readTable(ctx context.Context, name string) (t *table, err error) {
	t = &table{service: s.node.Host, asked: s.node.Clock.Now(), counts: map[string]*counts{}}
	if name != core.DefaultMachine {
		t.service, err = s.node.Host.OnMachine(ctx, name)
	}
	var reply core.Reply
	switch {
	case errors.Is(err, core.ErrNoMachine), name == core.DefaultMachine && !s.node.IsScripted:
		t.service = nil
		t.RouteTable, err = reserved.NewRouteTable(nil)
		return t, err
	case err == nil:
		t.service = api.Batched(t.service)
		reply, err = new(api.Sender).Do(ctx, t.service, core.Request{
			Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Linearizable,
			Data: reserved.EncodeRoutes(),
		}, api.Retry{NoLeader: true})
	}
	if errors.Is(err, core.ErrNoMachine) { // it was dropped meanwhile
		err = core.ErrBusy
	}
	t.RouteTable, err = reserved.DecodeRoutes(reply.Result.Value, err)
	return t, err
}
