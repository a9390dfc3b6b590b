//go:build released

package readers

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// stock is the state of the machine in Go that has written stock.tar.gz.
type stock struct {
	Items   map[string]item
	Shelves map[int][]byte
	Opened  time.Time
	Last    *change
	Limit   int
}

type item struct {
	Count int      `msgpack:"count"`
	Price float64  `msgpack:"price,omitempty"`
	Tags  []string `msgpack:"tags"`
}

// change describes the last call of add.
type change struct {
	User  string
	Time  time.Time
	Index core.Index
}

func (s *stock) add(c gomachine.Context, name string, count int) (int, error) {
	it := s.Items[name]
	it.Count += count
	s.Items[name], s.Last = it, &change{User: c.User, Time: c.Time, Index: c.Index}
	switch {
	case it.Count < 0:
		return 0, fmt.Errorf("add: %w", &core.Failure{Code: "sold_out", Message: "not enough " + name})
	case it.Count > s.Limit:
		return 0, errors.New("no room")
	}
	return it.Count, nil
}

func init() {
	gomachine.Register(gomachine.Spec{
		Name: "stock", Version: 2,
		State: stock{Items: map[string]item{}, Shelves: map[int][]byte{}, Limit: 1000},
		Commands: map[string]any{
			"add(name, count)": (*stock).add,
			"set(name, item)":  func(s *stock, name string, it item) { s.Items[name] = it },
			"shelve(n, label)": func(s *stock, n int, label []byte) { s.Shelves[n] = label },
			"open(at)":         func(s *stock, at time.Time) { s.Opened = at.UTC() },
			"spill()":          func(s *stock) { clear(s.Items); panic("spilt") },
		},
		Queries: map[string]any{
			"item(name)": func(s *stock, name string) item { return s.Items[name] },
			"all()":      func(s *stock) *stock { return s },
		},
	})
}

// TestMachineInGoKeepsItsState reads a snapshot of 0.3, and a log with commands that fail.
func TestMachineInGoKeepsItsState(t *testing.T) {
	r, ctx := open(t, "b96e3fc", "stock.tar.gz"), t.Context()
	r.printDigest("stock")
	r.withNode("stock", "stock", func(n *server.Node) {
		s := must(tidelock.Query[stock](ctx, n, "all"))
		r.print("stored:", s.Items, s.Shelves, s.Opened, s.Limit, s.Last.Index, s.Last.Time)
		r.print("go machine:", must(n.Call(ctx, "add", "tea", 5)),
			codeOf(n.Call(ctx, "add", "tea", -999)), codeOf(n.Call(ctx, "add", "tea", 999)),
			codeOf(n.Call(ctx, "spill")), codeOf(n.Call(ctx, "add", "tea", "five")),
			codeOf(n.Call(ctx, "none")), must(tidelock.Query[item](ctx, n, "item", "tea")))
	})
}
