package rules

import (
	"context"
	_ "embed" // for crowd.lua
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

//go:embed crowd.lua
var crowdScript string

// CrowdService is the service that the machine of a Crowd calls. It has to be down.
const CrowdService = "newsletter"

// CrowdScript returns the script of the machines of a Crowd, with or without routes and a webhook.
func CrowdScript(hasWebhook bool) string {
	return strings.Replace(crowdScript, "= false", fmt.Sprint("= ", hasWebhook), 1)
}

// CrowdConfig describes the cluster of a Crowd, which has access control and exact clocks.
type CrowdConfig struct {
	// Machines run CrowdScript. The modest users use the first, and the greedy user all.
	Machines []string
	// HasRedis says that the Redis API serves the first machine.
	HasRedis bool

	Greedy string    // the token of the greedy user
	Modest [4]string // those of the others
	// DialFrom connects from one of VisitorHosts. At the port for routes, each host is one user.
	DialFrom func(ctx context.Context, host netip.Addr, address string) (net.Conn, error)
	// Budgets returns the memory for clients of all processes so far, as far as it is known.
	Budgets func() []*core.Budget
	Judge   func(rule, says string) *Judge
}

// Crowd is a workload of one greedy user, who takes the entrance of its Config, beside modest ones.
// One goroutine calls its methods.
type Crowd struct {
	*Workload
	CrowdConfig

	way    Way // the present or last one
	greedy user
	takers crew
	modest []*modest

	hasManyHosts atomic.Bool // as way has
	dialed       atomic.Int64

	isWatched atomic.Bool
	pending   []func() // the observations since Watch; guarded by Workload.mu

	service, retained, comeback, memory, timeShare *Judge
}

// NewCrowd returns a crowd in which nobody is at work.
func NewCrowd(config Config, t Truth, cc CrowdConfig) *Crowd {
	c := &Crowd{
		Workload: newWorkload(config, t), CrowdConfig: cc,
		service:   cc.Judge("modest", "Beside a greedy user, the requests of others succeed."),
		retained:  cc.Judge("retained", "Others keep their keys and sessions, and get right answers."),
		comeback:  cc.Judge("comeback", "A refusal says truly when to come back."),
		memory:    cc.Judge("memory", "What a node keeps for its users is within the limits."),
		timeShare: cc.Judge("time-share", "Beside other users, an end user gets a share of the time."),
	}
	c.setMachine(cc.Machines[0])
	c.greedy = user{w: c.Workload, via: config.Entrance, machine: c.named(), token: cc.Greedy}
	if config.Entrance.UsesRoutes() {
		config.Dial, config.Seed = c.dialGreedy, config.Seed+1
		c.greedy.w = newWorkload(config, t)
	}
	c.addModest()
	c.addVisitors(config, t)
	return c
}

// user says how a user reaches a machine.
type user struct {
	w              *Workload
	via            Entrance
	at             Node
	machine, token string
}

func (u user) String() string { return fmt.Sprintf("by %s at %v", u.via, u.at) }

func (u user) open() link { return u.w.openLink(u.via, u.at) }

// own returns a request as the user sends it.
func (u user) own(r Request) Request {
	r.Token, r.machine = u.token, u.machine
	return r
}

func (u user) call(ctx context.Context, l link, r Request) Reply {
	return u.w.callBy(ctx, l, u.own(r))
}

// moveTo makes a user use a node or the gateway. Any node takes the place of one that has left, and
// of a gateway that lacks the user's entrance.
func (c *Crowd) moveTo(u *user, at Node) {
	t := c.period()
	_, isMember := t.node(at.ID)
	if !isMember || at.ID == 0 && (u.via.UsesRoutes() || u.via == Redis && u.machine != "") {
		at = pick(c.seeds, t.Nodes)
	}
	u.at = at
}

// Watch waits until the truth has settled, and runs steps in a cluster without faults. What depends
// on that is judged only if the steps report that nothing else has disturbed them.
func (c *Crowd) Watch(steps func() (wasCalm bool)) {
	time.Sleep(time.Until(c.period().Since.Add(SettleTime)))
	c.isWatched.Store(true)
	wasCalm := steps()
	c.isWatched.Store(false)
	var pending []func()
	c.note(func(*History) { pending, c.pending = c.pending, nil })
	if wasCalm {
		for _, judge := range pending {
			judge()
		}
	}
}

// observe is Judge.Holds for what a fault excuses; see Watch.
func (c *Crowd) observe(j *Judge, kind string, holds bool, format string, args ...any) {
	if c.isWatched.Load() {
		c.note(func(*History) {
			c.pending = append(c.pending, func() { j.Holds(kind, holds, format, args...) })
		})
	}
}

// Begin lets the greedy user begin to take in some way, at a node or the gateway. The modest users
// work before and beside that, all but one at the same address.
func (c *Crowd) Begin(way Way, at Node) {
	c.way = way
	c.hasManyHosts.Store(way.HasManyHosts)
	c.moveTo(&c.greedy, at)
	for _, u := range c.modest {
		c.moveTo(&u.user, c.greedy.at)
	}
	c.moveTo(&pick(c.seeds, c.modest).user, pick(c.seeds, c.period().Nodes))
	c.Serve()
	c.eachModest(c.leaveReply)
	way.take(c)
	for range 3 {
		pause(context.Background(), c.seeds, time.Second/2)
		c.Serve()
	}
	c.observe(c.service, "ways: "+way.Name, true, "")
}

// Stop ends what Begin has started.
func (c *Crowd) Stop() { c.takers.stop() }
