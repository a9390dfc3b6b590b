package dispatch

import (
	"context"
	"fmt"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/guard"
)

// Host is the top layer of a node: the service of core.DefaultMachine, and the views of the others.
// It implements core.Host and core.Describer.
type Host struct {
	core.Service
	guard   *guard.Guard
	router  *Router
	batches replicas.Batches

	mu    sync.RWMutex
	views map[string]*view // by name
}

// NewHost returns a host that submits to s, whose requests pass a guard and then a router.
func NewHost(s core.Service, g *guard.Guard, r *Router) *Host {
	return &Host{Service: s, guard: g, router: r, views: map[string]*view{}}
}

// Describe implements core.Describer.
func (h *Host) Describe() core.Description { return h.router.config.Replicas.Default().Describe() }

// OnMachine implements core.Host.
func (h *Host) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	h.mu.RLock()
	v := h.views[name]
	h.mu.RUnlock()
	if v != nil && v.isReadyIn(h.router.config.Cluster.Directory()) {
		return v, nil
	}
	if err := directory.CheckName(name); err != nil {
		return nil, fmt.Errorf("%w: %w", core.ErrNoMachine, err)
	}
	for isCurrent := false; ; isCurrent = true {
		if v := h.viewOf(name); v != nil {
			return v, nil
		}
		if isCurrent {
			break
		}
		if err := h.router.config.Cluster.CatchUp(ctx); err != nil {
			return nil, fmt.Errorf("find machine %s: %w", name, err)
		}
	}
	if h.router.config.Cluster.Directory().Find(name, directory.Creating) != nil {
		return nil, answer.Busy("machine " + name + " is being created")
	}
	if h.router.config.IsUnrestored(name) {
		return nil, answer.Busy("machine " + name + " is not restored yet")
	}
	return nil, fmt.Errorf("%w: %s", core.ErrNoMachine, name)
}

// viewOf returns the view of a machine that is ready by the node's copy of the directory, or nil.
func (h *Host) viewOf(name string) *view {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := h.router.config.Cluster.Directory()
	if v := h.views[name]; v != nil && !h.endIfDropped(v, d) {
		return v
	}
	g := d.Find(name, directory.Ready)
	if g == nil {
		return nil
	}
	v := &view{host: h, group: g.ID, name: name, history: g.History, dropped: make(chan struct{})}
	h.views[name] = v
	return v
}

// EndDropped ends the views of the machines that were dropped.
func (h *Host) EndDropped() {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := h.router.config.Cluster.Directory()
	for _, v := range h.views {
		h.endIfDropped(v, d)
	}
}

// endIfDropped reports whether it has ended a view. The caller holds mu.
func (h *Host) endIfDropped(v *view, d *directory.Directory) bool {
	if v.isReadyIn(d) {
		return false
	}
	close(v.dropped)
	delete(h.views, v.name)
	return true
}
