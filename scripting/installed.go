package scripting

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of the history that rollbacks can return to.
const (
	MaxPast      = 8       // scripts
	MaxPastBytes = 1 << 20 // of their texts
)

// Identity identifies an installed script.
type Identity struct {
	Name    string
	Version int
	Hash    [sha256.Size]byte // the hash of the source
	Index   core.Index        // the entry that installed it; zero: loaded by New

	Language uint32 // the language version that it runs in
}

// String returns the name, the version and the first bytes of the hash.
func (i Identity) String() string {
	return fmt.Sprintf("%s v%d sha256:%x", i.Name, i.Version, i.Hash[:6])
}

// scriptVersion is the text of a script and where the log installed it.
type scriptVersion struct {
	index    core.Index
	version  int
	language uint32
	text     []byte

	libraries []core.LibraryStatus // those that are not built in
}

// installedScript is the script that a machine runs, or stands for none before the first is
// installed. Only idle and listed change once it runs. It is safe for concurrent use.
type installedScript struct {
	Identity
	program  script.Program // nil: none is installed yet
	text     []byte
	types    *typeTable
	services []string
	routes   *names.RouteTable // nil: none
	draws    bool              // it uses state.random
	links    *links            // nil: it has only built-in libraries
	previous []scriptVersion   // versions that a rollback can return to, newest first
	label    string            // the Identity as text
	head     []byte            // the beginning of snapshots; see appendHead
	digest   uint64            // the digest of head

	allowsSameVersion bool            // see Machine.AllowSameVersion
	onLostKeys        func(LostKeys)  // may be nil
	printer           Printer         // may be nil
	recorder          *stats.Recorder // may be nil

	open script.FindLibrary // the libraries of the program; see Machine.UseLibraries

	onCost func(string, int64, int) // see Machine.ReportCosts; may be nil
	sealer sealer                   // of the tags of followed queries

	catalogued sync.Once
	listed     catalogue // see the method catalogue

	readers int
	mu      sync.Mutex
	idle    []*script.Script // interpreters for queries on views

	// large is held by a query of more than core.SmallBytes. As tables, arguments take up to a hundred
	// times their size, which no budget counts.
	large sync.Mutex
}

// canonical is the file name of a script whose name is not known yet.
const canonical = "script.lua"

func newInstalledScript(
	src Source, language uint32, p script.Program, s *script.Script, readers int,
) *installedScript {
	types := newTypeTable(s, src.Text)
	types.attach(s)
	return &installedScript{
		Identity: Identity{Name: s.Name, Version: s.Version, Hash: sha256.Sum256(src.Text),
			Language: language},
		program: p, text: src.Text, readers: readers, types: types, services: s.Services,
		draws: s.Draws, routes: s.Routes.Table,
	}
}

// installAt sets the index of the entry that installs the script, and the versions before it.
func (i *installedScript) installAt(index core.Index, past []scriptVersion) *installedScript {
	i.Index, i.previous, i.label = index, past, "no script yet"
	if i.program != nil {
		i.label = i.Identity.String()
	}
	i.head = i.appendHead(nil)
	sum := sha256.Sum256(i.head)
	i.digest = binary.LittleEndian.Uint64(sum[:])
	return i
}

// history returns the versions that a rollback of the next script can return to, this one first.
func (i *installedScript) history() []scriptVersion {
	past := append([]scriptVersion{i.asVersion()}, i.previous...)
	size := 0
	for n, e := range past {
		if size += len(e.text); n == MaxPast || size > MaxPastBytes {
			return past[:n]
		}
	}
	return past
}

func (i *installedScript) asVersion() scriptVersion {
	return scriptVersion{i.Index, i.Version, i.Language, i.text, i.links.libraries()}
}

// load loads the script into a new interpreter.
func (i *installedScript) load() (*script.Script, error) {
	if i.program == nil {
		return blank(i.Language), nil
	}
	s, err := i.program.Load()
	if err == nil {
		i.types.attach(s)
		i.reportLosses(s)
		s.Printer, s.Counter = i.printer, i.recorder.NewCounter(s, i.Index)
	}
	return s, err
}

// acquire returns an idle interpreter for queries, or loads a new one.
func (i *installedScript) acquire() (*script.Script, error) {
	i.mu.Lock()
	if n := len(i.idle); n > 0 {
		s := i.idle[n-1]
		i.idle = i.idle[:n-1]
		i.mu.Unlock()
		return s, nil
	}
	i.mu.Unlock()
	s, err := i.load()
	if err == nil {
		s.Watch(s.IsAbandoned)
	}
	return s, err
}

// release keeps an interpreter for the next query, unless it is broken or enough are idle.
func (i *installedScript) release(s *script.Script) {
	s.FlushCounts()
	i.mu.Lock()
	defer i.mu.Unlock()
	s.View, s.Request = nil, nil
	if !s.Broken() && len(i.idle) < i.readers {
		i.idle = append(i.idle, s)
	}
}

// close releases the idle interpreters.
func (i *installedScript) close() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.idle, i.readers = nil, 0
}
