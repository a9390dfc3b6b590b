package loads

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/process/front"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// greedyLoad lets one user take as much as possible beside modest ones.
type greedyLoad struct {
	name         string
	ways, tables []rules.Way // to draw from

	way      rules.Way
	table    *rules.Way // is filled after the rounds; nil: none
	machines []*whole.Machine
	issuer   issuer
	addr     string // of rules.CrowdService
	crowd    *rules.Crowd
	begun    int  // how often the greedy user has begun
	isTaking bool // in this round

	mu      sync.Mutex
	budgets []*core.Budget // of all processes so far, if the limits are shrunk
}

// greedy returns that load for the default limits, and for lower ones.
func greedy() []whole.Part {
	return []whole.Part{
		Greedy("greedy-user", 25, rules.Ways(), rules.TableWays()),
		Greedy("greedy-shrunk", 25, rules.ShrunkWays(), nil),
	}
}

// Greedy returns a load that draws one of some ways for the rounds, and sometimes one of some
// tables to fill after them. Either all the ways set limits, or none does. With such limits it is
// the only load: it sets the clocks ahead, and waits until no client holds memory.
func Greedy(name string, odds int, ways, tables []rules.Way) whole.Part {
	l := &greedyLoad{name: name, ways: ways, tables: tables}
	p := whole.Part{
		Name: name, Kind: whole.Work, Odds: odds, Requires: []string{"access"},
		Needs:       []whole.Trait{whole.Kept, whole.ExactClocks},
		Causes:      []string{"routes_refused", "keys_low"},
		OnlyBecause: "keys, sessions, connections and memory are taken by a client's own requests",
		Prepare:     l.prepare, Configure: l.configure, Start: l.start, Cure: l.cure,
		Strikes: []whole.Strike{{Name: "a user takes all", Weight: 20, AtRest: true, Begin: l.strike}},
	}
	for _, e := range rules.Entrances() {
		if len(waysBy(e, ways)) > 0 {
			p.Entrances = append(p.Entrances, e)
		}
	}
	if ways[0].Shrink != 0 {
		p.Breaks = []whole.Trait{whole.DefaultLimits}
	}
	return p
}

func waysBy(e rules.Entrance, ways []rules.Way) []rules.Way {
	return slices.DeleteFunc(slices.Clone(ways), func(way rules.Way) bool {
		return !slices.Contains(way.Entrances, e)
	})
}

func (l *greedyLoad) prepare(w *whole.World) {
	l.issuer.Issuer, l.addr = rules.NewIssuer("crowd", w.NewAddr()), w.NewAddr()
	own := slices.IndexFunc(w.Parts, func(p whole.Part) bool { return p.Name == l.name })
	e := w.Parts[own].Entrances[0]
	l.way = whole.Pick(w, waysBy(e, l.ways)...)
	script := rules.CrowdScript(true)
	if l.tables != nil && w.Keeps(whole.LargeDisks) && w.Rand.IntN(5) < 2 {
		tables := waysBy(e, l.tables)
		last := len(tables) - 1 // it costs most
		table := tables[whole.Pick(w, 0, max(last-1, 0), last)]
		m := w.PlaceNamed(l.name, rules.WithEntrance(script, e))
		m.Entrance, m.Replicas = e, 1 // each replica would fill its own table
		l.table, l.machines = &table, []*whole.Machine{m}
	} else {
		l.machines = []*whole.Machine{w.Place(l.name, script)}
	}
	if l.way.IsEverywhere {
		w.Options.Nodes = 3
		for _, suffix := range []string{"-a", "-b"} {
			l.machines = append(l.machines, w.PlaceNamed(l.name+suffix, rules.CrowdScript(false)))
		}
	}
	// The network has to carry what the greedy user asks for, or it delays the others.
	if w.Options.SocketBytes != 0 {
		w.Options.SocketBytes = 64 << 10
	}
	if l.way.Shrink != 0 {
		w.Options.Latency, w.Options.SocketBytes = min(w.Options.Latency, time.Millisecond), 32<<10
		adjust := w.Options.AdjustGateway
		w.Options.AdjustGateway = func(c *front.Config) {
			if adjust != nil {
				adjust(c)
			}
			c.Connections, c.Budget = l.way.Connections, l.newBudget()
		}
	}
}

func (l *greedyLoad) configure(w *whole.World, c *server.Config) {
	l.issuer.configure(w, c)
	whole.AddService(c, rules.CrowdService, server.Service{
		URL: "http://" + l.addr, Allow: []string{"*"},
	})
	w.OpenRoutes(c, l.machines[0].Name)
	c.Webhooks[rules.CrowdWebhook] = c.Webhooks["body"]
	if l.table != nil || l.way.Shrink == 1 {
		c.SnapshotEntries = 0 // the state gets large
	}
	if l.way.Shrink != 0 {
		c.Development.ShrinkTables, c.Development.Budget = l.way.Shrink, l.newBudget()
		c.APIConnections, c.Development.RouteConnections = l.way.Connections, l.way.Connections
	}
}

// newBudget returns the memory for the clients of a process that starts.
func (l *greedyLoad) newBudget() *core.Budget {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.budgets = append(l.budgets, core.NewBudget(l.way.BudgetBytes))
	return l.budgets[len(l.budgets)-1]
}

func (l *greedyLoad) allBudgets() []*core.Budget {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.budgets)
}

// unavailable answers as a service that is down. The pause spares the nodes further attempts.
func unavailable(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Retry-After", "3600")
	w.WriteHeader(http.StatusServiceUnavailable)
}

// startVisitors returns rules.CrowdConfig.DialFrom.
func startVisitors(w *whole.World) func(context.Context, netip.Addr, string) (net.Conn, error) {
	dials := map[netip.Addr]func(context.Context, string) (net.Conn, error){}
	for _, host := range rules.VisitorHosts() {
		visitor := w.Network.Start(host)
		w.Cleanup(visitor.Kill)
		dials[host] = w.Secure(visitor.Dial)
	}
	return func(ctx context.Context, host netip.Addr, address string) (net.Conn, error) {
		return dials[host](ctx, address)
	}
}

func (l *greedyLoad) start(w *whole.World) whole.Load {
	if w.Has("small-disks") { // kept results count for the next snapshot before any file has them
		w.Allow("disk_low")
	}
	w.Cleanup(w.Serve(l.addr, http.HandlerFunc(unavailable)))
	m := l.machines[0]
	claimsRedis := func(p whole.Part) bool { return slices.Contains(p.Claims, whole.RedisAPI) }
	hasRedis := m.Entrance == rules.Redis ||
		m.Name == core.DefaultMachine && !slices.ContainsFunc(w.Parts, claimsRedis)
	cc := rules.CrowdConfig{
		HasRedis: hasRedis, DialFrom: startVisitors(w), Budgets: l.allBudgets, Judge: w.Judge,
	}
	l.issuer.addUser(w, "write")
	cc.Modest = [...]string{
		addUser(w, "modest1", "write"), l.issuer.Sign("modest2"),
		addUser(w, "modest3", "write"), l.issuer.Sign("modest4"),
	}
	isEndUser := l.way.TakesTime || !l.way.IsLarge && w.Rand.IntN(2) == 0
	account := "greedy"
	if isEndUser {
		account, cc.Greedy = l.issuer.Name, l.issuer.Sign("greedy")
	} else {
		cc.Greedy = addUser(w, account, "write")
	}
	if l.way.QuotaBytes != 0 {
		w.Must("user quota", account, "--bytes", strconv.Itoa(l.way.QuotaBytes))
	}
	w.Note("the greedy user is an end user: %t", isEndUser)
	config := w.Create(m)
	for _, m := range l.machines {
		cc.Machines = append(cc.Machines, m.Name)
	}
	for _, other := range l.machines[1:] {
		w.Create(other)
	}
	l.crowd = rules.NewCrowd(config, w.Truth, cc)
	w.Cleanup(l.crowd.Stop)
	return whole.Load{Tell: l.crowd.Tell, Finish: func() []rules.Verdict {
		l.finish(w)
		return nil
	}}
}
