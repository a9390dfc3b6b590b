package whole

import (
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Part is something that a seed may draw. The functions of a part may share state, so each seed
// needs new parts. All functions are optional, and are called in the order of the fields.
type Part struct {
	Name string // without commas, colons and spaces
	Kind Kind
	Odds int // the percentage of seeds that draw it, unless it conflicts; zero: only on request

	// Requires names the parts that a seed with this one has too.
	Requires []string
	// Given names a part that it requires too, but does not bring along: Odds counts only the seeds
	// that have drawn that part.
	Given string
	// Excludes has further parts that it conflicts with, and why.
	Excludes map[string]string
	// Two parts conflict if one Needs a trait that the other Breaks, or if they have the same claim.
	Needs, Breaks []Trait
	Claims        []string
	// Meets, if not nil, names the only parts that it does not conflict with. It is for a part that
	// breaks what nearly all others assume, such as that no acknowledged write is lost.
	Meets []string

	// Entrances are those of a load, of which the seed draws one; see World.Place. OnlyBecause says
	// why the load cannot take the others.
	Entrances   []rules.Entrance
	OnlyBecause string

	// Causes are the findings of cluster why that the part may cause at any time, also after the cure.
	// World.Expect is for those that end with a round.
	Causes []string

	// Prepare runs before there is a cluster. It may change World.Options, and call World.Place.
	Prepare func(*World)
	// Configure runs whenever a node starts.
	Configure func(*World, *server.Config)
	// Start runs on a cluster without faults.
	Start func(*World) Load
	// Strikes are what the part does in the rounds.
	Strikes []Strike
	// Cure runs in each round before World.Heal, and may end the faults in its own way.
	Cure func(*World)
}

// Kind is the kind of a part.
type Kind uint8

// The kinds, in the order in which their parts start.
const (
	Setup   Kind = iota // a property of the cluster, such as its store
	Work                // a load: clients and their checkers
	Fault               // something that goes wrong
	Command             // something that an operator does
)

// Load is what a part has started. Both functions are optional. World.Cleanup stops its clients.
type Load struct {
	// Tell gets the truth before each fault, and before each cure.
	Tell func(rules.Truth)
	// Finish runs after the last round, once the cluster has had rules.SettleTime without faults.
	Finish func() []rules.Verdict
}

// Strike is a fault or a command. Up to four overlap in a round.
type Strike struct {
	Name   string
	Weight int // how often it is drawn, relative to the other strikes of the seed
	// AtRest says that it begins only on a cluster without faults and unfinished work.
	AtRest bool
	// Begin changes World.Truth first, and the cluster then. It reports false, and changes nothing,
	// if it has no target or would destroy the last copy of a machine. World.Heal ends the faults of
	// nodes, links and clocks; World.OnHeal and World.AfterHeal undo anything else.
	Begin func(*World) bool
}

// Trait is a property that a cluster has unless a part breaks it.
type Trait string

// The traits that parts of several packages use.
const (
	ExactClocks  Trait = "all clocks are exact"
	Kept         Trait = "the cluster is never restored from a backup"
	OpenAccess   Trait = "access control is off"
	WAL          Trait = "the store is wal"
	LargeDisks   Trait = "the disks have room for every load"
	SameMembers  Trait = "no node joins or leaves"
	SameMachines Trait = "clients create and drop no machines while the rounds go on"

	// DefaultLimits is needed by every load that does not break it.
	DefaultLimits Trait = "tables, ports and the memory for clients have their default limits"
)

// The claims that parts of several packages make.
const (
	DefaultMachine = "the script of the default machine"
	RedisAPI       = "the machine that the Redis API serves"
	Destination    = "the destination of scheduled backups"
)

// through returns the part as it is with an entrance.
func (p Part) through(e rules.Entrance) Part {
	var needs []Trait
	switch e {
	case rules.Redis:
		p.Claims = append([]string{RedisAPI}, p.Claims...)
	case rules.Webhook, rules.Timer:
		needs = []Trait{ExactClocks}
	case rules.Answer:
		needs = []Trait{Kept} // a restore pauses the calls
	}
	p.Needs, p.Entrances = append(needs, p.Needs...), []rules.Entrance{e}
	return p
}
