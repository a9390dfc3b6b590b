// Package script has what scripts of all versions of the language share: their declarations, the
// calls of their functions, and what those read and write. Packages language5 and language run
// them; package scripting has the machine.
package script

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// MaxIterations is the maximum number of loops over collections that one command may begin, if it
// writes between them.
const MaxIterations = 1 << 10

// Script is a loaded script: its declarations, an interpreter for its version of the language, and
// the state that the current call reads and writes.
type Script struct {
	Interpreter
	Rules             lua.Rules // the rules of its language version; zero for 5 and 6
	Name              string
	Version           int
	Collections       []Collection
	Companions        []Companion
	Owned             []int                // collections of owned rows, and of their owners' ids
	Commands, Queries map[string]Signature // nil: no script is loaded
	Services          []string             // outside services
	Draws             bool                 // it needs the key in RandomName
	HasAllow          bool                 // it has the function allow
	Libraries         []core.LibraryStatus // all that it has loaded, without their hashes
	Schedules         []effects.Schedule   // by name
	Routes            Routes
	Scopes            int                  // see batch.Item; zero: the script has declared none
	Internal          map[string]Signature // commands that clients cannot call
	Lookups           map[string]int       // queries that only look up a key, and its collection
	Stores, StoresAll map[string]*Store    // commands that only set items

	Migrations []Migration // with lua.Rules.Migrations
	HasList    bool        // it has the field migrations, which may be empty
	Migrator   Migrator    // runs them
	Unapplied  int         // the last so many are yet to come for the running function

	// Convert is the field convert of the versions before lua.Rules.Migrations. It returns the new
	// form of a row of a map that Converts, and has the limits of a call.
	Convert func(number int, row state.Pair) (val string, _ *core.Failure)

	// Restore writes or deletes a row within a command, as the script's own call would. It has the
	// limits of a call. It is nil in version 5 of the language.
	Restore func(Restored) *core.Failure

	CheckQuery func(request []byte) *core.Failure // refuses queries before they run; may be nil

	// ResultTypes has the declared types of results that describe tables; for a route, that of its
	// body. It is nil without lua.Rules.KeptJSON. Interpreters share it.
	ResultTypes map[FunctionName]*valuetype.Type

	// RowTypes has the declared type of the rows of each of Collections, or nil for a collection or
	// for all of them. Interpreters share it.
	RowTypes []*rowtype.Type
	leniency []leniency // by collection; see Succeed

	View    *state.View    // for reading
	Space   *state.Space   // for writing; nil for a query
	Group   core.GroupID   // OutsideCall.Group of the calls that the command makes
	Entry   *core.Entry    // the command's entry; nil for a query
	Effects *effects.Store // the command's effects; nil if it may have none
	Caller                 // the caller of the command or query
	IsTimer bool           // the machine itself called the command, which may be internal
	chosen  string         // see Choose
	IsQuery bool           // a query is running
	Clock   Clock          // for a query
	Request *core.Request  // the query's request; nil: it is never abandoned
	MayWait bool           // the caller of the command can wait
	Wait    *batch.Wait    // set by a command that has ended in order to wait
	Poll    Poll           // for a command that runs without an entry
	Owners  []Owner        // owners that the command renamed, or whose maps it used
	Scope   uint8          // the scope of the call
	loops   []*Loop
	Wrote   bool   // a write occurred since the last of loops began
	Buf     []byte // scratch space for encoding

	IsCallback bool // the command gets the answer of a service

	// Removals counts the calls of RemoveRow, RemoveRows and Rollback, the only operations that
	// remove a row during a call.
	Removals uint64

	Single  []byte // the key of the value in a state.value
	Nothing []byte // nil, encoded: the result of a call that returns nothing
	last    []byte // the previous result; read-only
	room    []byte // free memory for small results; see keep

	MigrationMark int // the position of the first write of migrate in the journal

	Migration Usage    // what migrate has used, if it has run
	Fitting   []string // the checked maps whose rows its push has all checked
	Doubt     string   // the outcome of the invariant at its push, unless it holds
	IsFirst   bool     // its push replaces an unrelated script in a machine without data
	TimeZones TimeZones

	Exemptions Exemptions
	uncounted  []int // collections that SizeIn leaves out

	Losses []Loss     // losses in the current call
	OnLoss func(Loss) // may be nil

	Printer Printer        // may be nil
	Counter *stats.Counter // may be nil

	draws   draws
	ahead   prefetcher
	Fetcher Fetcher

	// MayRefuse lets a query fail for lack of memory. It is never set while an entry is applied.
	MayRefuse bool
	probe     memoryProbe
	// MaxResult lowers value.MaxResultSize for lack of memory, unless it is zero.
	MaxResult int
	// Limit sets the limits of the interpreter from its next Reset on.
	Limit func(Usage)
	// LimitHeld is lua.VM.LimitHeld. It is nil in version 5 of the language.
	LimitHeld func()
}

// Interpreter runs a script of one version of the language.
type Interpreter interface {
	// Invoke calls a function of the script with the arguments of c, and encodes the result.
	Invoke(kind Kind, name string, c *Call) core.Result
	// Has reports whether the script has such a function.
	Has(kind Kind) bool
	// Seed seeds the random numbers. If ok is false, using them is an error.
	Seed(seed uint64, ok bool)
	// Reset sets the usage to zero, before a call.
	Reset()
	// Take adds to the usage. It returns false if a limit is exceeded.
	Take(steps, bytes int) bool
	Used() Usage
	Limits() Usage
	// Watch makes calls end, with the failure Limit, soon after isAbandoned returns true. It is only
	// for interpreters that run no commands.
	Watch(isAbandoned func() bool)
	// ShareChunks is lua.VM.ShareChunks.
	ShareChunks(on bool)
	// Broken reports whether the interpreter must be replaced.
	Broken() bool
	// Declared returns where a function is, and the names of its parameters, or nil if they are not
	// known. An internal function counts as a command.
	Declared(kind Kind, name string) (file string, line int, parameters []string)
	// Warnings returns probable mistakes that Load accepts.
	Warnings() []*bundle.ScriptError
}

// Program is a script that has been compiled for one version of the language.
type Program interface {
	// Load runs the program in a new interpreter. It may return a script with an error.
	Load() (*Script, error)
	// Rename sets the file name in messages.
	Rename(file string)
	// Reject returns an error about the table that the script returns.
	Reject(message string) error
}

// Restored is the argument of Script.Restore. Its keys are those of package state.
type Restored struct {
	Number     int    // of the collection
	Owner, Key string // Owner is empty unless the collection is within the rows of another
	Value      string // encoded; empty deletes
	Expires    int64  // in milliseconds; zero: never
}

// Usage is the steps and bytes that a call has used, or may use.
type Usage = lua.Limits

// Kind is the kind of a function of a script.
type Kind uint8

// The kinds of functions.
const (
	Command Kind = iota
	Query
	Invariant
	Migrate  // its argument is the previous version
	Rollback // its argument is the version that it returns to
	Route    // its name is the pattern, and its argument the request
)

// Signature describes the parameters of a command or query.
type Signature struct {
	Parameters int
	Variadic   bool
	SeesNulls  bool // it was passed to json.with_nulls

	Types *ArgumentTypes // nil: it takes any arguments; see lua.Rules.EnforcedTypes
}

// FunctionName identifies a function of a script.
type FunctionName struct {
	Kind Kind
	Name string
}

// Collection is a declared state.map or state.value.
type Collection struct {
	Name    string
	Single  bool   // state.value
	Initial []byte // the initial value of a state.value; empty: nil
	Place   string // file:line: of its declaration
	Indexes []Index
	MapOptions

	IsUncounted bool // see state.uncounted
	IsUnchecked bool // checked = false
}

// Index is an order of a map by several fields.
type Index struct {
	Name   string
	Fields []string
	By     string // see state.ByFields
	Each   int    // the number, from 1, of the field that is a list; 0: none
}

// MapOptions are the options of a state.map, which exist from version 6 of the language on.
type MapOptions struct {
	Order   string // the field by which rows are sorted, or "value"; see state.Reorder
	Expires bool   // rows can expire
	Leases  bool   // they do not after a change of the leader; see ExtendLease
	Changes bool   // the index of the last change of each row is stored
	Scan    bool   // rows are sorted by the hash of their keys, too
	Of      int    // the number, from 1, of the owning collection; 0: none
	Owns    bool   // its rows own rows of other collections

	SetForgetsExpiry bool // keep_expiry = false
	IsChecked        bool // each row that is written must have its type in Script.RowTypes

	Converts    bool // the script has a function in convert for it
	MarksWrites bool // it Converts, with lua.Rules.ConvertsOnce
}

// Store is a command that only calls collection:set(key, value) or collection:set_all(items), and
// so needs no interpreter.
type Store struct {
	Name   string // the command's name
	Number int    // the collection's number
	Steps  int    // the command's steps, excluding the method
	Result []byte // encoded
	state.Stamping
}

// StorePrice returns the steps and bytes of one item of a store. The key is a string.
func (s *Script) StorePrice(st *Store, keyBytes, valBytes int) (steps, bytes int) {
	write := s.WriteBytes(1 + keyBytes) // a stored key begins with its kind
	if st.Changed == 0 {
		return SetSteps(keyBytes, valBytes), valBytes + write
	}
	return SetSteps(keyBytes, valBytes) + TouchSteps(1+keyBytes), valBytes + 2*write
}

// New returns a script that is not loaded yet.
func New() *Script {
	return &Script{Single: state.StringKey(nil, ""), Nothing: value.AppendNil(nil)}
}

// NewSpace returns the initial state.
func (s *Script) NewSpace() *state.Space {
	space := state.New(s.Names())
	space.Reorder(s.Orders())
	for i, c := range s.Collections {
		space.Set(i, s.Single, c.Initial)
	}
	space.Commit()
	return space
}

// RowType returns the declared type of the rows of a collection, or nil.
func (s *Script) RowType(number int) *rowtype.Type {
	if number >= len(s.RowTypes) {
		return nil
	}
	return s.RowTypes[number]
}

// IsName reports whether s is a valid name of a script, a command, a query or a collection.
func IsName(s string) bool {
	letters := "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
	return s != "" && len(s) <= state.MaxName && strings.Trim(s, letters) == ""
}

// Caller is who has sent a command or query. The zero value is anonymous.
type Caller struct {
	User   string
	Claims string // an end user's claims, a JSON object; else empty
}

// Query answers the request of a caller from a view.
func (s *Script) Query(v *state.View, request []byte, from Caller) core.Result {
	if s.CheckQuery != nil {
		if f := s.CheckQuery(request); f != nil {
			s.Reset()
			return core.Result{Failure: f}
		}
	}
	c, err := s.Open(request)
	return s.QueryCall(v, &c, err, from)
}

// QueryCall is Query for a call that was opened, with the error of that, and without CheckQuery.
func (s *Script) QueryCall(v *state.View, c *Call, err error, from Caller) core.Result {
	s.Caller, s.IsQuery = from, true
	defer func() { s.Caller, s.IsQuery = Caller{}, false }() // or a later migration would see them
	s.Entry, s.Space, s.View = nil, nil, v
	s.Seed(0, false)
	s.probe = memoryProbe{}
	if s.Counter == nil || err != nil { // nodes wait for their leader by an empty query
		return s.probe.judge(s.Answer(Query, c, err))
	}
	s.Counter.Begin(stats.Query, Text(c.Name))
	result := s.probe.judge(s.Answer(Query, c, err))
	s.Count(s.Used().Steps, result.Failure)
	return result
}

// IsAbandoned reports whether the client has abandoned the current query.
func (s *Script) IsAbandoned() bool { return s.Request != nil && s.Request.IsAbandoned() }

// CheckInvariant runs the invariant as a query.
func (s *Script) CheckInvariant(v *state.View) core.Result {
	s.Entry, s.Space, s.View = nil, nil, v
	s.Seed(0, false)
	s.Reset()
	return s.Invoke(Invariant, "invariant", &Call{})
}

// Answer executes a call; err is the error that OpenCall returned with it.
func (s *Script) Answer(kind Kind, c *Call, err error) core.Result {
	s.Reset() // a refused call uses nothing
	if err != nil {
		return Failed(BadArguments, err.Error())
	}
	known, unknown := s.Commands, UnknownCommand
	if kind == Query {
		known, unknown = s.Queries, UnknownQuery
	}
	f, ok := known[Text(c.Name)]
	if !ok && kind == Command && s.IsTimer {
		f, ok = s.Internal[Text(c.Name)]
	}
	switch {
	case s.Commands == nil:
		return NotInstalled()
	case !ok:
		s.Counter.Unknown(Clip(Text(c.Name), state.MaxName))
		return Failed(unknown,
			fmt.Sprintf("%s has no '%s'", s.Name, Clip(string(c.Name), state.MaxName)))
	case f.Types != nil:
		if failure := s.CheckArguments(f.Types, c); failure != nil {
			return core.Result{Failure: failure}
		}
	case c.Arguments > f.Parameters && !f.Variadic:
		return Failed(BadArguments,
			fmt.Sprintf("%s takes %d arguments, got %d", c.Name, f.Parameters, c.Arguments))
	}
	if s.ahead.calls++; s.ahead.calls == sampleEvery {
		return s.sample(kind, c)
	}
	return s.Invoke(kind, Text(c.Name), c)
}

// Callable returns the command or internal command of a name, which a timer may call.
func (s *Script) Callable(name string) (f Signature, ok bool) {
	if f, ok = s.Commands[name]; !ok {
		f, ok = s.Internal[name]
	}
	return f, ok
}

// markBits is the number of bits of a mark for the journal of effects, whose length is limited.
const markBits = effects.MarkBits

// Mark returns the positions in the journals of collections and effects.
func (s *Script) Mark() int {
	if s.Space == nil {
		return 0
	}
	return s.Space.Mark()<<markBits | s.Effects.Mark()
}

// Rollback undoes the changes of collections and effects since mark.
func (s *Script) Rollback(mark int) {
	if s.Space != nil {
		Remover{s}.ChargeUndo(mark >> markBits)
		s.Exemptions.rollback(mark)
		s.Space.Rollback(mark >> markBits)
		s.Effects.Rollback(mark & (1<<markBits - 1))
		s.Wrote = true
		s.Removals++
		for _, l := range s.loops {
			l.IsUndone = l.IsUndone || l.mark > mark>>markBits
		}
	}
}

// MaxKeptBuffer is the size of a result beyond which its buffers are not used again.
const MaxKeptBuffer = 2 << 20

// Result returns a result. It reuses the memory of the previous one if they are equal, as most are.
func (s *Script) Result(encoded []byte) core.Result {
	if len(encoded) > MaxKeptBuffer {
		s.Buf = nil // it belongs to the result
		return core.Result{Value: encoded}
	}
	s.Buf = encoded
	if !bytes.Equal(encoded, s.last) {
		s.last = s.keep(Text(encoded))
	}
	return core.Result{Value: s.last}
}

// Release ends the loops of a command, and forgets its owners.
func (s *Script) Release() {
	s.EndLoops()
	clear(s.Owners)
	s.Owners = s.Owners[:0]
}

// EndLoops ends the loops of a command.
func (s *Script) EndLoops() {
	for _, l := range s.loops {
		l.View.Release()
	}
	clear(s.loops)
	s.loops, s.Wrote = s.loops[:0], false
}

// Loop is a view for loops over collections.
type Loop struct {
	View     *state.View
	IsUndone bool // writes that it shows were rolled back, so its ranks are invalid
	mark     int
}

// Loop returns a view for a loop. Later writes of the call do not change it. It returns nil beyond
// MaxIterations.
func (s *Script) Loop() *state.View {
	if s.Space == nil {
		return s.View
	}
	if n := len(s.loops); n == 0 || s.Wrote {
		if n == MaxIterations {
			return nil
		}
		s.loops, s.Wrote = append(s.loops, &Loop{View: s.Space.View(), mark: s.Space.Mark()}), false
	}
	return s.LastLoop().View
}

// LastLoop returns the Loop whose view the method Loop has just returned, or nil in a query.
func (s *Script) LastLoop() *Loop {
	if s.Space == nil {
		return nil
	}
	return s.loops[len(s.loops)-1]
}

// KeySteps returns the steps for looking up a key.
func KeySteps(bytes int) int { return 5 + bytes/32 }

// ValueSteps returns the steps for encoding and storing a value.
func ValueSteps(bytes int) int { return 5 + bytes/16 }

// SetSteps returns the steps for setting an item.
func SetSteps(keyBytes, valBytes int) int { return KeySteps(keyBytes) + ValueSteps(valBytes) }

// TouchSteps returns the steps for recording that a row has changed.
func TouchSteps(keyBytes int) int { return SetSteps(keyBytes, 9) }

// WriteBytes returns the bytes for a write, excluding those of the value: the stored key, the item
// and its entry in the journal.
func (s *Script) WriteBytes(keyBytes int) int {
	if !s.Rules.WorstCasePrices {
		return 0
	}
	return 64 + keyBytes
}

// MapSteps returns the steps for decoding a map of n pairs. Keys of a large one miss the cache.
func (s *Script) MapSteps(n int) int {
	if s.Rules.WorstCasePrices && n > 64 {
		return 2 * n
	}
	return n
}

// PageSize is the number of pairs that are read at a time.
const PageSize = 64
