package plugins

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Env is what a plugin gets from its node. The fields from Inbox to Spares are for
// transports, and Listen is also for APIs.
//
// A machine must keep no state in Dir, because its state is rebuilt at every start; see
// core.StateMachine. A node does not start while a machine has files there, and deletes none.
type Env struct {
	Node    core.NodeID
	Cluster core.ClusterID
	FS      vfs.FS       // stores that are tested with faults use it for all I/O
	Dir     string       // directory for the files of the plugin; it may not exist yet
	Seed    uint64       // for random numbers
	Log     *slog.Logger // never nil

	Inbox  core.Inbox
	Listen core.Addr // the address that peers of a transport, or clients of an API, connect to
	// Verifier decides which peers to accept; nil: all. A transport that does not call it works, but
	// does not detect a node with older data, or a node of another cluster with the same name.
	Verifier core.PeerVerifier
	// Incarnation is random for each start of a node, and the same for all its transports.
	Incarnation uint64
	// DialOnly asks for a transport that does not listen, to be one of Spares; see Plugin.DialsOnly.
	DialOnly bool
	// Spares are the other transports of the binary, by name, for dialling the peers that run them.
	// They have no TLS, and only link.Config.Spares can use them, which adds that of its transport.
	Spares map[string]core.Transport

	Clients *Clients // for APIs; transports use APIAddr and ServeHTTP. Never nil
}

// Clients is what an API gets from its node.
type Clients struct {
	MaxConns        int                      // of all APIs together
	MaxRequestBytes int                      // of the arguments of a command
	APIAddr         func(core.NodeID) string // a node's client address; empty: unknown
	History         func() core.History      // of the cluster; see native.Config

	// Guard authorizes what an API serves without a core.Request; nil: everything is allowed.
	Guard core.Guard
	// StatusAt fetches the status of the node at a client address; nil: other nodes are not asked.
	StatusAt func(ctx context.Context, endpoint string) (core.NodeStatus, error)
	// CheckSafety asks the voters of all machines anew, and returns why the loss of one more node may
	// stop a machine, or nil. The error names no machine. Calls are costly, so an API spaces them
	// out. It is nil in a gateway, and in a node that waits.
	CheckSafety func(context.Context) error
	// Endpoints are the addresses of the nodes behind a gateway, each with its id or zero.
	Endpoints map[string]core.NodeID
	// Monitor provides the metrics; nil: there are none.
	Monitor Monitor
	// Budget bounds the memory that the clients of all APIs hold; nil: each API has its own.
	Budget *core.Budget
	// ServeHTTP is for transports. It hands a connection that begins with an HTTP/1 request to the
	// API, and reports whether the API took it. It does not block, and may be nil.
	ServeHTTP func(net.Conn) bool
}

// The errors of this package. Test for them with errors.Is.
var (
	// ErrRegistration is returned by Check and the Open functions if the registration of a built-in
	// plugin is invalid.
	ErrRegistration = errors.New("plugins: invalid registration")
	// ErrUnknown matches every *UnknownError.
	ErrUnknown = errors.New("plugins: no such plugin")
	// ErrOption matches every *OptionError.
	ErrOption = errors.New("plugins: invalid option")
)

// UnknownError is returned by the Open functions for a name that is not registered.
type UnknownError struct {
	Kind  Kind
	Name  string
	Known []string
}

// Error lists the registered names, and describes how to build in another plugin.
func (e *UnknownError) Error() string {
	known := "none is built in"
	if len(e.Known) > 0 {
		known = "built in: " + strings.Join(e.Known, ", ")
	}
	return fmt.Sprintf("no %s is named %q; %s (to build another in, import its package, as in "+
		"import _ \"example.org/%s\", beside plugins/standard in the main package)",
		e.Kind, e.Name, known, e.Name)
}

// Is reports whether target is ErrUnknown.
func (e *UnknownError) Is(target error) bool { return target == ErrUnknown }

// OpenTransport opens the transport of that name. Errors: ErrRegistration, *UnknownError,
// *OptionError, those of Validate of the options, and those of the transport itself.
func OpenTransport(name string, env Env, options map[string]string) (core.Transport, error) {
	return open[core.Transport](&sharedRegistry, Transport, name, env, options)
}

// OpenStore opens the store of that name; see OpenTransport.
func OpenStore(name string, env Env, options map[string]string) (core.Store, error) {
	return open[core.Store](&sharedRegistry, Store, name, env, options)
}

// OpenMachine opens the machine of that name; see OpenTransport.
func OpenMachine(name string, env Env, options map[string]string) (core.StateMachine, error) {
	return open[core.StateMachine](&sharedRegistry, Machine, name, env, options)
}

// OpenAPI opens the API of that name; see OpenTransport.
func OpenAPI(name string, env Env, options map[string]string) (core.Server, error) {
	return open[core.Server](&sharedRegistry, API, name, env, options)
}

// Validate checks the name and the options of a plugin without opening it. Its errors are those of
// the Open functions.
func Validate(kind Kind, name string, options map[string]string) error {
	return sharedRegistry.validate(kind, name, options)
}

func (r *Registry) validate(kind Kind, name string, options map[string]string) error {
	p, err := r.find(kind, name)
	if err != nil {
		return err
	}
	return p.wrap(p.check(options))
}

func open[P any](
	r *Registry, kind Kind, name string, env Env, options map[string]string,
) (P, error) {
	var none P
	p, err := r.find(kind, name)
	if err != nil {
		return none, err
	}
	opened, err := p.open(env.withDefaults(), options)
	if err != nil {
		return none, p.wrap(err)
	}
	return opened.(P), nil
}

// find returns the plugin of that name, if all registrations are valid.
func (r *Registry) find(kind Kind, name string) (*Plugin, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	unknown := &UnknownError{Kind: kind, Name: name}
	for _, p := range r.List(kind) {
		if p.Name == name {
			return &p, nil
		}
		unknown.Known = append(unknown.Known, p.Name)
	}
	return nil, unknown
}

func (p *Plugin) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", p.Kind, p.Name, err)
}

func (e Env) withDefaults() Env {
	if e.Log == nil {
		e.Log = slog.New(slog.DiscardHandler)
	}
	if e.Clients == nil {
		e.Clients = new(Clients)
	}
	if e.FS == nil {
		e.FS = vfs.OS()
	}
	return e
}
