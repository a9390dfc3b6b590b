package scripting

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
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
	language, _ = requests.Planned(names.Push, language)
	if command == nil || language < libraryLanguage || !bytes.Contains(src.Text, []byte("library")) {
		return command
	}
	k := installed.LocalLinks(openRegistered)
	_, _, _ = installed.Load(src.Name, src.Text, language, 1, k)
	return names.WithLibraries(command, k.List())
}

// linkCommand links the libraries that a reserved command needs, and removes their list from its
// arguments. Errors: ErrLibrary.
func linkCommand(i *installed.Script, command []byte, a *requests.Arguments) (err error) {
	if names.LoadsPrevious(command) && len(i.Previous) > 0 {
		if _, err = installed.Link(i.Previous[0].Libraries, i.Open); err != nil {
			return err
		}
	}
	rest, list := names.CutLibraries(command)
	if list == nil || max(Needs(rest), i.Language) < libraryLanguage { // then it is too many arguments
		return nil
	}
	_, cut, _ := requests.OpenReserved(rest)
	*a = *cut
	links, err := installed.Link(list, i.Open)
	a.UseLinks(links)
	return err
}

// panicPause is the least time between two logged panics of one function of a library.
const panicPause = 10 * time.Second

// LogPanics returns a function that makes a library log its panics, with their text and stack. A
// script only gets a fixed message, because these may differ between replicas. At most one panic of
// each function is logged in 10 s. The result may be used from several goroutines.
func LogPanics(log *slog.Logger) func(name string, version int, l core.Library) core.Library {
	return (&panicLog{log: log}).watch
}

// panicLog is the state of LogPanics.
type panicLog struct {
	log *slog.Logger // default slog.Default

	mu        sync.Mutex
	functions map[string]*panicCount
}

// panicCount is the state of one function in a panicLog.
type panicCount struct {
	logged  time.Time
	omitted int // since then
}

// panicRegistry has the functions that have panicked in machines without UseLibraries.
var panicRegistry panicLog

// watch returns a library that does the same as l, and logs its panics before it passes them on.
func (p *panicLog) watch(name string, version int, l core.Library) core.Library {
	watched := make(map[string]core.LibraryFunction, len(l.Functions))
	for key, f := range l.Functions {
		function := fmt.Sprintf("%s.v%d.%s", name, version, key)
		watched[key] = core.LibraryFunction{
			Price: func(args []byte) int64 {
				defer p.pass(function)
				return f.Price(args)
			},
			Call: func(dst, args []byte) ([]byte, error) {
				defer p.pass(function)
				return f.Call(dst, args)
			},
		}
	}
	l.Functions = watched
	return l
}

// pass is deferred. It logs a panic, and continues it.
func (p *panicLog) pass(function string) {
	cause := recover()
	if cause == nil {
		return
	}
	if omitted, isDue := p.count(function); isDue {
		cmp.Or(p.log, slog.Default()).Error("a function of a library has panicked", "function", function,
			"cause", fmt.Sprintf("%.1000s", fmt.Sprint(cause)), "omitted", omitted,
			"stack", string(debug.Stack()))
	}
	panic(cause)
}

// count counts a panic. If it is to be logged, count returns how many were not since the last.
func (p *panicLog) count(function string) (omitted int, isDue bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.functions[function]
	if last != nil && time.Since(last.logged) < panicPause {
		last.omitted++
		return 0, false
	}
	if last != nil {
		omitted = last.omitted
	}
	if p.functions == nil {
		p.functions = map[string]*panicCount{}
	}
	p.functions[function] = &panicCount{logged: time.Now()}
	return omitted, true
}
