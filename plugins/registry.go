package plugins

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
)

// Kind is the kind of a plugin.
type Kind string

// The kinds of plugin.
const (
	Transport Kind = "transport" // carries messages between nodes: a core.Transport
	Store     Kind = "store"     // stores logs: a core.Store
	Machine   Kind = "machine"   // is replicated: a core.StateMachine
	API       Kind = "api"       // serves clients: a core.Server
	Library   Kind = "library"   // has functions for scripts: a core.Library
)

// Kinds are all kinds but Library, in the order in which a node opens them.
var Kinds = []Kind{Transport, Store, Machine, API}

// Plugin describes one registered plugin.
type Plugin struct {
	Kind    Kind
	Name    string
	Options []Option
	Version int // of a Library; zero for other kinds
	// DialsOnly is set for a transport that honours Env.DialOnly and Env.Spares. Its options declare
	// that by a method DialsOnly(), as link.Options do.
	DialsOnly bool

	library core.Library
	source  string // file:line that registered it
	check   func(options map[string]string) error
	open    func(e Env, options map[string]string) (any, error)
}

// Registry is a list of plugins. The functions of this package share one registry; tests create
// others. Its methods may be called from several goroutines.
type Registry struct {
	mu      sync.Mutex
	plugins []*Plugin // ascending by kind, name and version
	wrong   []error   // invalid registrations
}

// sharedRegistry is the registry of the process.
var sharedRegistry Registry

// RegisterTransport adds a transport under a name. C is the struct of its options. If the
// registration is invalid (a duplicate name, a field of an unsupported type), Check and every Open
// function return an error. RegisterTransport itself does not panic, as it runs before main.
func RegisterTransport[C any](name string, open func(Env, C) (core.Transport, error)) {
	register(&sharedRegistry, Transport, name, open, caller())
}

// RegisterStore adds a store under a name; see RegisterTransport.
func RegisterStore[C any](name string, open func(Env, C) (core.Store, error)) {
	register(&sharedRegistry, Store, name, open, caller())
}

// RegisterMachine adds a machine under a name; see RegisterTransport.
func RegisterMachine[C any](name string, open func(Env, C) (core.StateMachine, error)) {
	register(&sharedRegistry, Machine, name, open, caller())
}

// RegisterAPI adds an API under a name; see RegisterTransport.
func RegisterAPI[C any](name string, open func(Env, C) (core.Server, error)) {
	register(&sharedRegistry, API, name, open, caller())
}

// caller returns the caller of the function that calls it, as file:line.
func caller() string {
	_, file, line, _ := runtime.Caller(2)
	dir, name := filepath.Split(file)
	return fmt.Sprintf("%s:%d", filepath.Join(filepath.Base(dir), name), line)
}

func register[C, P any](
	r *Registry, kind Kind, name string, open func(Env, C) (P, error), source string,
) {
	p := &Plugin{Kind: kind, Name: name, source: source}
	_, p.DialsOnly = any(new(C)).(interface{ DialsOnly() })
	p.check = func(options map[string]string) error { return decode(new(C), options) }
	p.open = func(env Env, options map[string]string) (any, error) {
		var c C
		if err := decode(&c, options); err != nil {
			return nil, err
		}
		return open(env, c)
	}
	var err error
	if p.Options, err = describe(reflect.TypeFor[C]()); err == nil {
		err = checkName(name)
	}
	r.add(p, err)
}

// add inserts p into the list, or records why its registration is invalid.
func (r *Registry) add(p *Plugin, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i, found := slices.BinarySearchFunc(r.plugins, p, byKindAndName)
	if found {
		err = fmt.Errorf("already registered by %s", r.plugins[i].source)
	}
	if err != nil {
		r.wrong = append(r.wrong, fmt.Errorf("%s: %s %q: %w", p.source, p.Kind, p.Name, err))
		return
	}
	r.plugins = slices.Insert(r.plugins, i, p)
}

func byKindAndName(p, q *Plugin) int {
	return cmp.Or(strings.Compare(string(p.Kind), string(q.Kind)), strings.Compare(p.Name, q.Name),
		cmp.Compare(p.Version, q.Version))
}

// checkName accepts names that are valid in flags and environment variables.
func checkName(name string) error {
	if name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return errors.New("a name may contain only a-z, 0-9 and hyphens")
	}
	return nil
}

// Check returns an error that wraps ErrRegistration and lists all invalid registrations with their
// source locations, or nil.
func Check() error { return sharedRegistry.Check() }

// Check is like the function Check.
func (r *Registry) Check() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.wrong) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrRegistration, errors.Join(r.wrong...))
}

// List returns the plugins of a kind, ascending by name and version.
func List(kind Kind) []Plugin { return sharedRegistry.List(kind) }

// List is like the function List.
func (r *Registry) List(kind Kind) []Plugin {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []Plugin
	for _, p := range r.plugins {
		if p.Kind == kind {
			list = append(list, *p)
		}
	}
	return list
}
