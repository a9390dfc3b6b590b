package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Role names a set of actions.
type Role string

// The roles.
const (
	Read    Role = "read"    // queries, events and the status
	Write   Role = "write"   // Read and commands
	Operate Role = "operate" // Read, members, leadership, backups and diagnosis
	Admin   Role = "admin"   // Write, Operate, scripts and users
	Gateway Role = "gateway" // forwards the names in the certificates of its clients

	// Provision creates and drops machines with the script of Grant.Like.
	Provision Role = "provision"
)

// Roles lists all roles.
var Roles = []Role{Read, Write, Operate, Admin, Gateway, Provision}

// The kinds of a core.Action, and what its name is.
const (
	Command = "command" // a command of the machine
	Query   = "query"   // a query of the machine
	Topic   = "topic"   // a topic of events; empty: all
	Keys    = "keys"    // the prefix of keys whose changes are watched
	Cluster = "cluster" // one of the operations
)

// rule lists the roles that are allowed an action.
type rule struct {
	roles []Role
	words string // completes "the user may not …"
}

var (
	readers   = []Role{Read, Write, Operate, Admin}
	operators = []Role{Operate, Admin}
	admins    = []Role{Admin}
)

// kinds holds the rules for the machine.
var kinds = map[string]rule{
	Command: {[]Role{Write, Admin}, "call the command"},
	Query:   {readers, "call the query"},
	Topic:   {readers, "watch the topic"},
	Keys:    {readers, "watch the keys that begin with"},
}

// operations holds the rules for the kind Cluster. What is not listed is refused.
var operations = map[string]rule{
	"status":   {readers, "read the status"},
	"health":   {readers, "check the health of the cluster"},
	"state":    {readers, "browse the collections"},
	"source":   {readers, "read the script"},
	"change":   {operators, "change the members"},
	"transfer": {operators, "transfer the leadership"},
	"resync":   {operators, "resync a node"},
	"admit":    {operators, "admit a disk"},
	"backup":   {operators, "take a backup"},
	"log":      {operators, "read the log"},
	"audit":    {operators, "read the audit trail"},
	"debug":    {operators, "read the profiles, messages or configuration of a node"},
	"script":   {admins, "change the script"},
	"purge":    {admins, "purge the log"},
	"access":   {admins, "manage users and access"},
	"machines": {admins, "create, change, drop, restore or recover machines"},
	"forward":  {[]Role{Gateway}, "forward the certificates of other users"},
}

// ofCluster holds the operations that are on no machine. No grant for a machine allows them.
var ofCluster = []string{
	"change", "transfer", "admit", "audit", "debug", "access", "machines", "forward",
}

// machineOf returns the machine that an action is on, or an empty string for the whole cluster.
func machineOf(a core.Action) string {
	if a.Kind == Cluster && slices.Contains(ofCluster, a.Name) {
		return ""
	}
	return cmp.Or(a.Machine, core.DefaultMachine)
}

// Operations that need no separate grant.
const (
	// Describe is reading the names of commands and queries, and the applied index. Every user may
	// do so on core.DefaultMachine; on another machine it takes any grant for that machine.
	Describe = "describe"
	// Session is allowed to users who may call some command: opening and closing a session.
	Session = "session"
)

// Operation returns the action of an operation on the cluster.
func Operation(name string) core.Action { return core.Action{Kind: Cluster, Name: name} }

// IsOperation reports whether an action is this operation, on any machine.
func IsOperation(a core.Action, name string) bool { return a.Kind == Cluster && a.Name == name }

func ruleOf(a core.Action) rule {
	if a.Kind == Cluster {
		return operations[a.Name]
	}
	return kinds[a.Kind]
}

// Grant gives a role to a user.
type Grant struct {
	Role Role `json:"role"`
	// On limits the role to the actions KIND:NAME. A NAME that ends with * is a prefix. Empty: all.
	On string `json:"on,omitempty"`
	// Machine limits the role to the machines of this name, which is a prefix if it ends with *.
	// Empty: core.DefaultMachine for Read and Write, and the whole cluster for other roles. It needs
	// core.LevelDirectory. A name with a claim in braces, such as tenant-{tenant}, is for end users.
	Machine string `json:"machine,omitempty"`
	// Like is the template of the role Provision; else empty.
	Like string `json:"like,omitempty"`
	// EveryEndUser opens all machines of the grant to every end user of its user. It is in requests
	// and listings, and never in the log or a User: see Policy.Stored.
	EveryEndUser bool `json:"every_end_user,omitempty"`
}

// String returns ROLE, followed by (KIND:NAME), (like:TEMPLATE), @MACHINE and +every-end-user if it
// has them.
func (g Grant) String() string {
	text := string(g.Role)
	if g.On != "" {
		text += "(" + g.On + ")"
	}
	if g.Like != "" {
		text += "(like:" + g.Like + ")"
	}
	if g.Machine != "" {
		text += "@" + g.Machine
	}
	if g.EveryEndUser {
		text += "+every-end-user"
	}
	return text
}

// Canonical returns the grant with Machine cleared if it equals the default.
func (g Grant) Canonical() Grant {
	if g.Machine == core.DefaultMachine && (g.Role == Read || g.Role == Write) {
		g.Machine = ""
	}
	return g
}

// covers reports whether the grant is for a machine, or for the whole cluster if the name is empty.
func (g Grant) covers(machine string) bool {
	if machine == "" {
		return g.Machine == ""
	}
	return matches(g.scope(), machine)
}

func (g Grant) allows(a core.Action) bool {
	if !slices.Contains(ruleOf(a).roles, g.Role) || !g.covers(machineOf(a)) {
		return false
	}
	kind, pattern, isLimited := strings.Cut(g.On, ":")
	return !isLimited || kind == a.Kind && matches(pattern, a.Name)
}

// matches reports whether a pattern is the name, or a prefix of it and a *.
func matches(pattern, name string) bool {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	return pattern == name || isPrefix && strings.HasPrefix(name, prefix)
}

// maxMachine bounds the name in Grant.Machine, like those of core/directory.
const maxMachine = 63

// machineLetters are the characters in the name of a machine.
const machineLetters = "abcdefghijklmnopqrstuvwxyz0123456789-_"

func isMachine(name string) bool {
	return name != "" && len(name) <= maxMachine && strings.Trim(name, machineLetters) == "" &&
		name[0] >= 'a'
}

// checkMachine returns an error unless some machine can match Machine.
func (g Grant) checkMachine() error {
	if name := strings.TrimSuffix(g.Machine, "*"); name != "" && !isMachine(name) {
		return fmt.Errorf("the machine of a grant, %.80q, must have 1 to %d lower-case letters, "+
			"digits, - or _, and begin with a letter; a * may follow", g.Machine, maxMachine)
	}
	return nil
}

// check returns an error if the grant is malformed.
func (g Grant) check() error {
	kind, pattern, _ := strings.Cut(g.On, ":")
	switch {
	case !slices.Contains(Roles, g.Role):
		return fmt.Errorf("unknown role %.64q; roles: read, write, operate, admin, gateway, provision",
			g.Role)
	case g.checkTemplate() != nil:
		return g.checkTemplate()
	case g.On == "":
	case len(g.On) > MaxPattern:
		return fmt.Errorf("a pattern has %d bytes, at most %d", len(g.On), MaxPattern)
	case pattern == "" || kind != Cluster && kinds[kind].roles == nil:
		return fmt.Errorf("pattern %q must be KIND:NAME; kinds: command, query, topic, keys, cluster",
			g.On)
	case strings.Contains(strings.TrimSuffix(pattern, "*"), "*"):
		return fmt.Errorf("pattern %q may have a * only at its end", g.On)
	case kind == Keys && !strings.HasSuffix(pattern, "*"):
		return fmt.Errorf("pattern %q must end with *, because keys are watched by prefix", g.On)
	}
	if strings.ContainsAny(g.Machine, "{}") {
		return g.checkClaim()
	}
	return g.checkMachine()
}

// checkUseful returns an error if the grant allows nothing.
func (g Grant) checkUseful() error {
	kind, _, _ := strings.Cut(g.On, ":")
	if _, claim, _ := g.Claim(); claim != "" && !g.servesEndUsers() {
		return fmt.Errorf("a claim in the name of a machine is for end users, to whom %q allows nothing",
			g.On)
	}
	if g.Role == Gateway && g.Machine != "" {
		return fmt.Errorf("the role %s is for the whole cluster, not for a machine", g.Role)
	}
	if g.On == "" || slices.Contains(kinds[kind].roles, g.Role) {
		return nil
	}
	for name := range operations {
		if g.allows(core.Action{Kind: Cluster, Name: name, Machine: g.Machine}) {
			return nil
		}
	}
	if g.Machine != "" {
		return fmt.Errorf("the role %s allows nothing on a machine that matches %q", g.Role, g.On)
	}
	return fmt.Errorf("the role %s allows nothing that matches %q", g.Role, g.On)
}

// May reports whether a grant of the user allows an action. Grants with a claim do not count.
func (u *User) May(a core.Action) bool { return u.MayWith(a, nil) }

// MayWith is May with the grants that some claims resolve. For what an end user may do, see
// Policy.AllowsEndUser.
func (u *User) MayWith(a core.Action, claims Claims) bool {
	return u.mayBy(a, claims, func(Grant) bool { return true })
}

// mayBy is MayWith by only some of the grants.
func (u *User) mayBy(a core.Action, claims Claims, counts func(Grant) bool) bool {
	machine := machineOf(a)
	switch {
	case a.Kind == template:
		return u.mayProvision(a) || u.May(Operation("machines"))
	case IsOperation(a, Describe) && machine == core.DefaultMachine:
		return true
	}
	return slices.ContainsFunc(u.Grants, func(g Grant) bool {
		resolved, applies := g.resolve(machine, claims)
		return applies && resolved.implies(a) && counts(g)
	})
}

// implies is allows, and also knows the operations that need no separate grant.
func (g Grant) implies(a core.Action) bool {
	switch {
	case IsOperation(a, Describe):
		return g.Role != Provision && !g.isMark() && g.covers(machineOf(a))
	case IsOperation(a, Session):
		command := strings.TrimPrefix(g.On, Command+":")
		return g.allows(core.Action{Kind: Command, Name: command, Machine: a.Machine}) ||
			g.allows(core.Action{Kind: Cluster, Name: "script", Machine: a.Machine})
	}
	return g.allows(a)
}

// Forbidden returns the refusal of an action.
func Forbidden(user string, a core.Action) *core.Failure {
	words, machine := ruleOf(a).words, machineOf(a)
	switch a.Machine = ""; {
	case a == Operation(Describe):
		words = "do anything"
	case a == Operation(Session):
		words = "call commands"
	case a.Kind == template:
		words, machine = fmt.Sprintf("create or drop the machine %.64s", machine), ""
		if a.Name != "" {
			words += fmt.Sprintf(" with the template %.64s", a.Name)
		}
	case words == "":
		words = fmt.Sprintf("use %.64s:%.64s", a.Kind, a.Name)
	case a == core.Action{Kind: Topic}:
		words = "watch all topics"
	case a == core.Action{Kind: Keys}:
		words = "watch all keys"
	case a.Kind != Cluster && a.Name != "":
		words = fmt.Sprintf("%s %.255s", words, a.Name)
	}
	if machine != "" && machine != core.DefaultMachine {
		words = fmt.Sprintf("%s on machine %.64s", words, machine)
	}
	return &core.Failure{Code: core.CodeForbidden, Message: "user " + user + " may not " + words}
}

// Anonymous returns the refusal of a request without credentials.
func Anonymous() *core.Failure {
	return &core.Failure{Code: core.CodeUnauthenticated,
		Message: "access control is on: send a user and password, a token or a client certificate"}
}
