package scripting

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
)

// options are the options of the plugin.
type options struct {
	Script  string `help:"Lua file of the machine; kv by default"`
	Readers int    `help:"idle interpreters kept for queries; 0: one per CPU"`
}

// unreadable is the error of the option script, with the error of the file.
type unreadable struct {
	error
	cause error
}

func (e unreadable) Unwrap() []error { return []error{e.error, e.cause} }

func init() {
	registerBuiltInLibraries()
	plugins.RegisterMachine("lua", func(_ plugins.Env, o options) (core.StateMachine, error) {
		src := NewestKV()
		if o.Script != "" {
			var err error
			if src, err = ReadSource(o.Script); err != nil {
				return nil, unreadable{&plugins.OptionError{Name: "script", Reason: err.Error()}, err}
			}
		}
		m, err := newEmpty(src, Config{Readers: o.Readers}, true) // the log may have further zones
		if err != nil {
			return nil, err
		}
		m.UseClock(func() int64 { return time.Now().UnixNano() })
		return m, nil
	})
}

func registerBuiltInLibraries() {
	for _, id := range libraries.List() {
		l, _ := libraries.Builtin(id.Name, id.Version)
		plugins.RegisterLibrary(id.Name, id.Version, l)
	}
}

// Libraries returns the libraries that plugins have registered, without the built-in ones. It runs
// their examples. Errors: plugins.ErrRegistration.
func Libraries() ([]core.LibraryStatus, error) {
	k := new(installed.Links)
	for _, p := range plugins.List(plugins.Library) {
		if slices.Contains(libraries.List(), libraries.ID{Name: p.Name, Version: p.Version}) {
			continue
		}
		if _, err := k.Add(openRegistered, p.Name, p.Version); err != nil {
			return nil, fmt.Errorf("%w: %w", plugins.ErrRegistration, err)
		}
	}
	return k.List(), nil
}

// openRegistered implements script.FindLibrary for the libraries that plugins have registered.
func openRegistered(name string, version int) (core.Library, error) {
	if _, ok := libraries.Builtin(name, version); ok && version > 1 { // the script's language lacks it
		return core.Library{}, fmt.Errorf("the library %s v%d needs version 9 of the language", name,
			version)
	}
	l, err := plugins.OpenLibrary(name, version)
	if unknown, ok := errors.AsType[*plugins.UnknownError](err); ok {
		return l, fmt.Errorf("this binary has no library %s; it has %s", unknown.Name,
			strings.Join(unknown.Known, ", "))
	}
	isNamed := func(id libraries.ID) bool { return id.Name == name }
	if _, ok := libraries.Builtin(name, version); ok && version > 1 {
		return core.Library{}, fmt.Errorf("the library %s v%d needs version 9 of the language", name,
			version)
	}
	if err == nil && slices.ContainsFunc(libraries.List(), isNamed) {
		return core.Library{}, fmt.Errorf("a plugin has registered the library %s v%d, but that name is "+
			"reserved for a built-in one", name, version)
	}
	return panicRegistry.watch(name, version, l), err
}
