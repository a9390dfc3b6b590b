package rules

import (
	"fmt"
	"time"
)

// Way is a way in which a greedy user takes as much as possible.
type Way struct {
	Name      string
	Entrances []Entrance // those that can do it
	// IsEverywhere says that it uses three machines, which have replicas on the same nodes.
	IsEverywhere bool
	// TakesTime says that it needs an end user, at a node with a replica: only their time is shared.
	TakesTime bool
	// IsLarge says that the user's share of the time would slow it too much for an end user.
	IsLarge bool
	// HasManyHosts says that each connection to the port for routes is from another address.
	HasManyHosts bool

	// The limits that the nodes need; zero: the default.
	Shrink      int // divides the limits of keys and sessions
	Connections int // of a port
	BudgetBytes int // the memory for clients
	QuotaBytes  int // the quota of the greedy user

	take func(*Crowd) // starts Crowd.takers, and returns once they have what they can get
	row  Request      // what modest users add to the table that it fills; or zero
}

const (
	// shrunk divides the limits of keys and sessions: to 976 keys and 64 sessions, with 256 KiB each.
	shrunk = 1024
	// fewConnections is the limit of a port for a user who takes connections.
	fewConnections = 200
	// LittleMemory is the memory for clients beside a user who takes that, in bytes.
	LittleMemory = 8 << 20
	// largeReply is the size of a large reply before it is shrunk with the limits.
	largeReply = 4_000_000
)

func commandOf(function string, args ...any) Request {
	r := Request{Function: function}
	for _, a := range args {
		r.Args = append(r.Args, fmt.Sprint(a))
	}
	return r
}

func queryOf(function string, args ...any) Request {
	r := commandOf(function, args...)
	r.IsQuery = true
	return r
}

// Ways returns the ways that reach the default limits, and leave a small state.
func Ways() []Way {
	withOptions, withoutRetries := []Entrance{Native, HTTP, Batch, GRPC}, []Entrance{HTTP, GRPC}
	timed := append(APIs(), Route)
	waiting := queryOf("counted", `"x"`)
	waiting.AtLeast, waiting.Timeout = 1_000_000, time.Minute
	return []Way{
		{Name: "events", Entrances: Entrances(), take: takeEvents},
		{Name: "waiting queries", Entrances: withOptions, take: holding(1100, waiting)},
		{Name: "slow queries", Entrances: timed, TakesTime: true, take: takingTime(true)},
		{Name: "slow commands", Entrances: timed, TakesTime: true, take: takingTime(false)},
		{Name: "too many slow calls", Entrances: withoutRetries, TakesTime: true, take: exceedTime},
	}
}

// TableWays returns the ways that fill a table of the script to its default limit. They leave a
// state of up to 64 MiB. A modest user's outside call is larger than the greedy user's, so that it
// does not fit into what those leave.
func TableWays() []Way {
	return []Way{{
		Name: "outside calls", Entrances: Entrances(), row: commandOf("mail", 1, 62_000),
		take: filling(commandOf("mail", 64, 60_000), 18),
	}, {
		Name: "outside calls from many hosts", Entrances: []Entrance{Route}, HasManyHosts: true,
		row:  commandOf("mail", 1, 62_000),
		take: fromEachHost(80, filling(commandOf("mail", 64, 60_000), 1)),
	}, {
		Name: "timers", Entrances: Entrances(), row: commandOf("remind", 1, 0),
		take: filling(commandOf("remind", 20_000, 0), 50),
	}}
}

// ShrunkWays returns the ways that need lower limits.
func ShrunkWays() []Way {
	keyed := []Entrance{Native, HTTP, Batch, GRPC}
	raw, native := []Entrance{HTTP, Redis}, []Entrance{Native}
	followed := queryOf("large", 50_000)
	followed.Follows, followed.Names = true, []string{"size"}
	ways := []Way{
		{Name: "keys", Entrances: keyed, take: takingKeys(0)},
		{Name: "large replies with keys", Entrances: keyed, take: takingKeys(largeReply)},
		{Name: "keys everywhere", Entrances: keyed, take: takingKeys(largeReply), IsEverywhere: true},
		{Name: "keys at once", Entrances: native, take: overrunKeys, IsEverywhere: true, IsLarge: true},
		{Name: "sessions", Entrances: native, take: takingSessions(0)},
		{Name: "large replies in sessions", Entrances: native, take: takingSessions(largeReply)},
		{
			Name: "sessions everywhere", Entrances: native, take: takingSessions(largeReply),
			IsEverywhere: true,
		}, {
			Name: "waiting commands", Entrances: []Entrance{HTTP, GRPC, Redis}, BudgetBytes: LittleMemory,
			take: holding(400, Request{Function: "block", MayWait: true, Timeout: time.Minute}),
		}, {
			Name: "waiting commands under a quota", Entrances: []Entrance{HTTP, GRPC, Redis},
			QuotaBytes: 64 << 10, take: exceedQuota,
		}, {
			Name: "mixed batches", Entrances: []Entrance{Batch}, BudgetBytes: LittleMemory,
			take: takingByBatches(`{"query":"counted","args":[%q],"at_least":1000000}`),
		}, {
			Name: "mixed batches under a quota", Entrances: []Entrance{Batch}, BudgetBytes: LittleMemory,
			QuotaBytes: 256 << 10, take: takingByBatches(`{"await":"block","args":[%q],"wait":"1m"}`),
		}, {
			Name: "streams", Entrances: raw, BudgetBytes: LittleMemory,
			take: leaving(300, Request{topic: "counted"}),
		}, {
			Name: "followed queries", Entrances: []Entrance{HTTP}, BudgetBytes: LittleMemory,
			take: leaving(200, followed),
		}, {
			Name: "connections", Entrances: raw, Connections: fewConnections,
			take: leaving(2*fewConnections, queryOf("large", 1)),
		}, {
			Name: "unread answers", Entrances: raw, BudgetBytes: LittleMemory,
			take: leaving(60, queryOf("large", 300_000)),
		}, {
			Name: "the port for routes", Entrances: []Entrance{Route}, BudgetBytes: LittleMemory,
			take: takeRoutes,
		}, {
			Name: "memory from many hosts", Entrances: []Entrance{Route}, BudgetBytes: LittleMemory,
			HasManyHosts: true, take: takeRoutes,
		}, {
			Name: "connections from many hosts", Entrances: []Entrance{Route}, HasManyHosts: true,
			Connections: fewConnections, take: takeRouteConnections,
		},
	}
	for i := range ways {
		ways[i].Shrink = shrunk
	}
	return ways
}
