package scripting

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A script of the log loads only the libraries that its command lists, besides the built-in ones;
// see names.WithLibraries. A replica first links the list: it finds each library in its program,
// with the listed hash, or stops. After that, loading gives the same result on all replicas. The
// list stays with the script, in the history and in snapshots.

// libraryLanguage is the first version of the language with libraries.
const libraryLanguage = 8

// ErrLibrary is returned by Apply and Restore for a script with a library that this program lacks,
// or has with another hash. Going on would make replicas differ: install the program that the
// others run.
var ErrLibrary = errors.New("scripting: a library is needed")

// HashLibrary runs the examples of a library. It returns a hash of the names of the functions, and
// of the arguments, the price and the outcome of each example. The hash of a library is the same in
// all releases.
func HashLibrary(l core.Library) (string, error) {
	b := value.AppendArray(nil, len(l.Functions))
	for _, name := range slices.Sorted(maps.Keys(l.Functions)) {
		b = value.AppendString(b, name)
	}
	for i, e := range l.Examples {
		f, ok := l.Functions[e.Function]
		if !ok {
			return "", fmt.Errorf("example %d calls %q, which is not a function", i+1, e.Function)
		}
		for n := len(e.Arguments); n > 0 && e.Arguments[n-1] == nil; n-- {
			e.Arguments = e.Arguments[:n-1]
		}
		args, err := value.FromAny(nil, e.Arguments)
		if err != nil {
			return "", fmt.Errorf("example %d of %s: %w", i+1, e.Function, err)
		}
		b = append(value.AppendString(b, e.Function), args...)
		steps, err := script.PriceOf(f, args)
		results, failure := script.CallLibrary(f, nil, args)
		b = value.AppendBool(value.AppendNumber(b, float64(steps)), err == nil)
		b = value.AppendString(b, results)
		if failure == nil {
			failure = new(core.Failure)
		}
		b = value.AppendString(value.AppendString(b, failure.Code), failure.Message)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8]), nil
}

// Libraries returns the libraries that a new replica may need, besides the built-in ones. These are
// those of the running script, and of the earlier scripts and plans that this replica knows of,
// because a new one may replay their entries. It may be called from any goroutine.
func (m *Machine) Libraries() []core.LibraryStatus {
	return m.linked.with(m.installed.Load().links.libraries())
}

// linked is the set of libraries that a replica has linked. It is not replicated, and has at most
// those of the program. One goroutine adds to it, and any may read it.
type linked struct {
	list atomic.Pointer[[]core.LibraryStatus]
}

// with returns a new list of some libraries, followed by the others of the set.
func (s *linked) with(first []core.LibraryStatus) []core.LibraryStatus {
	all := slices.Clone(first)
	if list := s.list.Load(); list != nil {
		for _, l := range *list {
			if !slices.Contains(first, l) {
				all = append(all, l)
			}
		}
	}
	return all
}

func (s *linked) add(list []core.LibraryStatus) {
	if len(list) > 0 {
		s.list.Store(new(s.with(list)))
	}
}

// addRestored adds the libraries of the scripts in a snapshot, since the log may still have the
// entries before it. It leaves out a library of the history that the program no longer has.
func (s *linked) addRestored(i *installedScript) {
	s.add(i.links.libraries())
	for _, past := range i.previous {
		for _, l := range past.libraries {
			if k, err := link([]core.LibraryStatus{l}, i.open); err == nil {
				s.add(k.list)
			}
		}
	}
}

// UseLibraries makes the machine get the libraries that its log names from open, instead of from
// package plugins. An error of open says why the library is missing. UseLibraries is called before
// the machine is used.
func (m *Machine) UseLibraries(open func(name string, version int) (core.Library, error)) {
	m.installed.Load().open = open
}

// links are the libraries that a script may load, besides the built-in ones. Nil has none.
type links struct {
	list   []core.LibraryStatus
	opened []core.Library     // by their numbers in list
	open   script.FindLibrary // if it is not nil, find adds what the list lacks
}

// localLinks returns the links for a script that does not come from a log. It may load any library
// of the program.
func localLinks(open script.FindLibrary) *links { return &links{open: open} }

// link finds the libraries of a list. Errors: ErrLibrary.
func link(list []core.LibraryStatus, open script.FindLibrary) (*links, error) {
	k := new(links)
	for i, want := range list {
		if _, err := k.add(open, want.Name, want.Version); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrLibrary, err)
		}
		if got := k.list[i].Hash; got != want.Hash {
			return nil, fmt.Errorf("%w: the library %s v%d has the hash %s in this program, want %s",
				ErrLibrary, want.Name, want.Version, got, want.Hash)
		}
	}
	return k, nil
}

// add opens a library, and adds it to the list.
func (k *links) add(open script.FindLibrary, name string, version int) (core.Library, error) {
	l, err := open(name, version)
	if err != nil {
		return l, err
	}
	hash, err := HashLibrary(l)
	if err != nil {
		return l, fmt.Errorf("the library %s v%d: %w", name, version, err)
	}
	k.list = append(k.list, core.LibraryStatus{Name: name, Version: version, Hash: hash})
	k.opened = append(k.opened, l)
	return l, nil
}

// find implements script.FindLibrary, for one goroutine until seal is called. Its own error is a
// result of commands.
func (k *links) find(name string, version int) (core.Library, error) {
	for i, l := range k.libraries() {
		if l.Name == name && l.Version == version {
			return k.opened[i], nil
		}
	}
	if k != nil && k.open != nil && len(k.list) < names.MaxLibraries {
		return k.add(k.open, name, version)
	}
	return core.Library{}, fmt.Errorf("the library %s v%d is not built in, and the command does not "+
		"list it; send the script with a program that has the library", name, version)
}

// seal ends the additions to the list, and returns k.
func (k *links) seal() *links {
	if k != nil && k.open != nil {
		k.open = nil
	}
	return k
}

func (k *links) libraries() []core.LibraryStatus {
	if k == nil {
		return nil
	}
	return k.list
}

// withLibraries adds to a command, which may be nil, the libraries of this program that its script
// loads. A script with an error gets those before the error, so that replicas report the same.
func withLibraries(command []byte, src Source, language uint32) []byte {
	language, _ = planned(pushCommand, language)
	if command == nil || language < libraryLanguage || !bytes.Contains(src.Text, []byte("library")) {
		return command
	}
	k := localLinks(openRegistered)
	_, _, _ = loadScript(src, language, 1, k)
	return names.WithLibraries(command, k.list)
}

// linkCommand links the libraries that a reserved command needs, and removes their list from its
// arguments. Errors: ErrLibrary.
func (i *installedScript) linkCommand(command []byte, a *arguments) (err error) {
	if names.LoadsPrevious(command) && len(i.previous) > 0 {
		if _, err = link(i.previous[0].libraries, i.open); err != nil {
			return err
		}
	}
	rest, list := names.CutLibraries(command)
	if list == nil || max(Needs(rest), i.Language) < libraryLanguage { // then it is too many arguments
		return nil
	}
	_, cut, _ := reserved(rest)
	*a = *cut
	a.links, err = link(list, i.open)
	return err
}

// admitLibraries refuses a command at which this replica would stop for lack of a library.
func (i *installedScript) admitLibraries(command []byte) *core.Failure {
	_, a, ok := reserved(command)
	if !ok {
		return nil
	}
	if err := i.linkCommand(command, a); err != nil {
		return script.Failed(Refused, "at the leader: "+err.Error()).Failure
	}
	return nil
}

// describeLibraries adds a list of libraries, unless it is empty, to an answer of @script.
func describeLibraries(answer map[string]any, list []core.LibraryStatus) map[string]any {
	var all []any
	for _, l := range list {
		all = append(all, map[string]any{"name": l.Name, "version": l.Version, "hash": l.Hash})
	}
	if all != nil {
		answer["libraries"] = all
	}
	return answer
}
