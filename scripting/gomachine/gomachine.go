// Package gomachine makes a machine from a Go value and Go functions. Clients call it as they call
// a script, in every API, and roles name its commands and queries.
//
// The functions must be deterministic: no clock, random numbers, input or output, and nothing that
// depends on the order of a range over a map. A command may run more than once on a node. A query
// must not change the state.
//
// A command that returns an error or panics changes nothing, whatever it has written: the machine
// decodes the last encoded state, and repeats the commands since. So a failure takes time in
// proportion to the size of the state. So do a digest and a snapshot, which encode the state.
//
// The machine has no events, timers, collections, batches or waiting, and refuses such requests.
//
// A new version may add commands; see core.CommandLister.
//
// Read next: docs/plugins/embedding.md. docs/clients/go.md has the rules for arguments and results.
package gomachine

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/gocodec"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// Spec describes a machine.
type Spec struct {
	Name    string // as in --machine; letters, digits, _ and -
	Version int    // shown to clients; default 1

	// State is the initial state, a value of some type S or a pointer to one; it is copied. It is
	// stored by github.com/vmihailenco/msgpack/v5, so New refuses a type that would not be restored
	// as it was: one with unexported fields or interfaces, unless it encodes and decodes itself. A
	// state is a tree: what two pointers, maps or slices share is no longer shared after a restore.
	// Times are restored in UTC. So store t.UTC(), also as a map key and for a result of time.Unix;
	// otherwise a node that has restarted differs from the others. With omitempty, -0 is restored
	// as 0.
	//
	// A new version may add top-level fields to a struct; they start with their value in State, which
	// must be zero with omitempty. A field that is added to a nested struct needs omitempty and must
	// start as zero. The initial values of existing fields must not change.
	State any

	// Commands and Queries map signatures to functions. A comment may follow a signature:
	//
	//	"take(item, count) removes items from the stock.": (*Stock).Take
	//
	// A function takes a *S, then, if it is a command, optionally a Context, and then one argument for
	// each name. It returns a result, an error, both or neither. An error that is or wraps a
	// *core.Failure keeps its code; any other error gets the code "error". Its message is truncated to
	// 1 KiB. A call whose encoded result exceeds 33 MiB fails with the code "limit".
	Commands, Queries map[string]any
}

// Context is what a command knows of its call. It is the same on all nodes.
type Context struct {
	Time  time.Time  // the leader's time, in UTC and whole milliseconds; never decreases
	Index core.Index // the log index of the entry
	User  string     // the sender of the command; empty while access control is off
}

// New returns a machine in its initial state. It logs panics to slog.Default. The error names what
// is wrong with s.
func New(s Spec) (core.StateMachine, error) { return open(s, slog.Default()) }

func open(s Spec, log *slog.Logger) (core.StateMachine, error) {
	m := &machine{log: log, functions: map[functionKey]*function{}, description: core.Description{
		Name: s.Name, Version: cmp.Or(s.Version, 1), ChecksTypes: true,
	}}
	if !script.IsName(s.Name) {
		return nil, fmt.Errorf("gomachine: a name may contain only letters, digits, _ and -, got %q",
			s.Name)
	}
	if err := m.setState(s.State); err != nil {
		return nil, fmt.Errorf("gomachine: state of %s: %w", s.Name, err)
	}
	if err := errors.Join(m.add(s.Commands, false), m.add(s.Queries, true)); err != nil {
		return nil, err
	}
	return m, nil
}

// setState makes a copy of initial the state.
func (m *machine) setState(initial any) (err error) {
	v := reflect.Indirect(reflect.ValueOf(initial))
	if !v.IsValid() {
		return errors.New("it is nil")
	}
	if m.codec, err = gocodec.NewState(v.Type()); err != nil {
		return err
	}
	m.state = reflect.New(v.Type()).Elem()
	m.state.Set(v)
	if err := m.save(); err != nil {
		return err
	}
	m.initial, m.fields = m.saved, m.codec.Fields(m.saved)
	return m.undo()
}

// add adds the commands or the queries.
func (m *machine) add(functions map[string]any, isQuery bool) error {
	var added []core.Function
	for _, signature := range slices.Sorted(maps.Keys(functions)) {
		f, err := newFunction(signature, functions[signature], m.state.Type(), isQuery)
		if err == nil && m.functions[functionKey{f.Name, isQuery}] != nil {
			err = errors.New("duplicate name")
		}
		if err != nil {
			return fmt.Errorf("gomachine: %s %q of %s: %w", kindOf(isQuery), signature,
				m.description.Name, err)
		}
		m.functions[functionKey{f.Name, isQuery}], added = f, append(added, f.Function)
	}
	slices.SortFunc(added, func(a, b core.Function) int { return cmp.Compare(a.Name, b.Name) })
	m.description.Functions = append(m.description.Functions, added...)
	return nil
}

func kindOf(isQuery bool) string {
	if isQuery {
		return "query"
	}
	return "command"
}
