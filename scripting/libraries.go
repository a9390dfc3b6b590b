package scripting

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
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
var ErrLibrary = installed.ErrLibrary

// HashLibrary runs the examples of a library. It returns a hash of the names of the functions, and
// of the arguments, the price and the outcome of each example. The hash of a library is the same in
// all releases.
func HashLibrary(l core.Library) (string, error) {
	return installed.HashLibrary(l)
}

// Libraries returns the libraries that a new replica may need, besides the built-in ones. These are
// those of the running script, and of the earlier scripts and plans that this replica knows of,
// because a new one may replay their entries. It may be called from any goroutine.
func (m *Machine) Libraries() []core.LibraryStatus {
	return m.linked.with(m.installed.Load().Links.List())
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
func (s *linked) addRestored(i *installed.Script) {
	s.add(i.Links.List())
	for _, past := range i.Previous {
		for _, l := range past.Libraries {
			if k, err := installed.Link([]core.LibraryStatus{l}, i.Open); err == nil {
				s.add(k.List())
			}
		}
	}
}

// UseLibraries makes the machine get the libraries that its log names from open, instead of from
// package plugins. An error of open says why the library is missing. UseLibraries is called before
// the machine is used.
func (m *Machine) UseLibraries(open func(name string, version int) (core.Library, error)) {
	m.installed.Load().Open = open
}

// withLibraries adds to a command, which may be nil, the libraries of this program that its script
// loads. A script with an error gets those before the error, so that replicas report the same.
func withLibraries(command []byte, src Source, language uint32) []byte {
	language, _ = planned(pushCommand, language)
	if command == nil || language < libraryLanguage || !bytes.Contains(src.Text, []byte("library")) {
		return command
	}
	k := installed.LocalLinks(openRegistered)
	_, _, _ = installed.Load(src.Name, src.Text, language, 1, k)
	return names.WithLibraries(command, k.List())
}

// linkCommand links the libraries that a reserved command needs, and removes their list from its
// arguments. Errors: ErrLibrary.
func linkCommand(i *installed.Script, command []byte, a *arguments) (err error) {
	if names.LoadsPrevious(command) && len(i.Previous) > 0 {
		if _, err = installed.Link(i.Previous[0].Libraries, i.Open); err != nil {
			return err
		}
	}
	rest, list := names.CutLibraries(command)
	if list == nil || max(Needs(rest), i.Language) < libraryLanguage { // then it is too many arguments
		return nil
	}
	_, cut, _ := reserved(rest)
	*a = *cut
	links, err := installed.Link(list, i.Open)
	a.UseLinks(links)
	return err
}

// admitLibraries refuses a command at which this replica would stop for lack of a library.
func admitLibraries(i *installed.Script, command []byte) *core.Failure {
	_, a, ok := reserved(command)
	if !ok {
		return nil
	}
	if err := linkCommand(i, command, a); err != nil {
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
