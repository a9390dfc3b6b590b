// Package installed is the script that a machine runs: its text, its libraries, the earlier
// versions that a rollback returns to, and its interpreters for queries.
//
// It loads scripts, decides whether one may replace another, and reads and writes the head of a
// snapshot. It has no access to the state. Package scripting executes the commands that install and
// replace scripts.
package installed

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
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

// Past is the text of a script and where the log installed it.
type Past struct {
	Index    core.Index
	Version  int
	Language uint32
	Text     []byte

	Libraries []core.LibraryStatus // those that are not built in
}

// Settings are what the program has configured before the machine is used. They are not replicated,
// and each script inherits them from the one before.
type Settings struct {
	AllowsSameVersion bool               // see scripting.Machine.AllowSameVersion
	Open              script.FindLibrary // finds the libraries of the program

	OnLoss   func(*core.Entry, script.Loss)                   // no entry: a query; may be nil
	OnCost   func(user string, steps int64, commandBytes int) // may be nil
	Printer  script.Printer                                   // may be nil
	Recorder *stats.Recorder                                  // may be nil; see Record
}

// Script is the script that a machine runs, or stands for none before the first is installed. Once
// it runs, it is safe for concurrent use, and nobody assigns to its exported fields.
type Script struct {
	Identity
	Settings
	Text     []byte
	Services []string
	Routes   *names.RouteTable // nil: none
	Draws    bool              // see script.Script.Draws
	Links    *Links            // nil: it has only built-in libraries
	Previous []Past            // versions that a rollback can return to, newest first
	Highest  int               // the highest version that was rolled back; zero: none above Version
	Label    string            // the Identity as text
	Head     []byte            // the beginning of snapshots; see appendHead
	Digest   uint64            // the digest of Head
	Sealer   Sealer            // of the tags of followed queries, and the marks of watchers

	// Large is held by a query of more than core.SmallBytes. As tables, arguments take up to a hundred
	// times their size, which no budget counts.
	Large sync.Mutex

	program script.Program                          // nil: none is installed yet
	types   *typeTable                              // without lua.Rules.EnforcedTypes
	typed   *signatures                             // with it
	results map[script.FunctionName]*valuetype.Type // see script.Script.ResultTypes
	rows    []*rowtype.Type                         // see script.Script.RowTypes

	catalogued sync.Once
	listed     catalogue // see the method catalogue

	readers int // the limit of idle
	mu      sync.Mutex
	idle    []*script.Script // interpreters for queries on views
}

// None returns the Script that stands for none. It keeps up to readers idle interpreters.
func None(readers int) *Script {
	none := &Script{Identity: Identity{Language: OldestLanguage}, readers: readers}
	return none.InstallAt(0, nil)
}

// Exists reports whether i is a script, and not the result of None.
func (i *Script) Exists() bool { return i.program != nil }

// Inherit gives a script that was just installed, and its interpreter s, the settings of the script
// that it replaces.
func (i *Script) Inherit(was *Script, s *script.Script) {
	i.Settings, s.Printer = was.Settings, was.Printer
	if i.Recorder != nil {
		i.Recorder.Install(s, i.Index)
		s.Counter = i.Recorder.NewCounter(s, i.Index)
	}
	i.ReportLosses(s)
}

// InstallAt sets the index of the entry that installs the script, and the versions before it.
func (i *Script) InstallAt(index core.Index, past []Past) *Script {
	i.Index, i.Previous, i.Label = index, past, "no script yet"
	if i.program != nil {
		i.Label = i.Identity.String()
	}
	i.Head = i.appendHead(nil)
	sum := sha256.Sum256(i.Head)
	i.Digest = binary.LittleEndian.Uint64(sum[:])
	return i
}

// History returns the versions that a rollback of the next script can return to, this one first.
func (i *Script) History() []Past {
	past := append([]Past{i.AsPast()}, i.Previous...)
	size := 0
	for n, e := range past {
		if size += len(e.Text); n == MaxPast || size > MaxPastBytes {
			return past[:n]
		}
	}
	return past
}

// AsPast returns the script as a history has it.
func (i *Script) AsPast() Past {
	return Past{i.Index, i.Version, i.Language, i.Text, i.Links.List()}
}

// Webhooks returns the webhooks that the routes name, in ascending order. i may be nil.
func (i *Script) Webhooks() []string {
	if i == nil || i.Routes == nil {
		return nil
	}
	return i.Routes.Webhooks()
}
