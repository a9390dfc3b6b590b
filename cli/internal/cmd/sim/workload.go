package sim

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// machine is a script with its commands and queries.
type machine struct {
	source   scripting.Source
	size     int           // the size of the entry that installs it
	tests    *luatest.File // nil: no test file, or one without a workload
	services *luatest.File // nil: no test file, or one without services
	upgrade  *luatest.File // tests the upgrade from an earlier version; nil: there is none
	reach    *luatest.Reach
	commands []signature
	queries  []signature
	types    commandTypes
	language uint32
}

// signature is a command or a query.
type signature struct {
	name       string
	parameters int
	isVariadic bool
}

// load reads a script and the workload in its test file. The error is exit.ErrUsage if the script
// cannot be read, and exit.ErrRefused if it cannot run.
func load(path string, language uint32) (*machine, error) {
	src, err := scripting.ReadSource(path)
	if err != nil {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	lua, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		return nil, exit.Mark(err, exit.ErrRefused)
	}
	defer lua.Close()
	install, err := scripting.EncodeInstallIn(src, language)
	if err != nil {
		return nil, exit.Mark(err, exit.ErrRefused)
	}
	m := &machine{source: src, size: len(install), types: typesOf(lua.Describe()), language: language}
	m.reach = luatest.NewReach(lua)
	for _, f := range lua.Describe().Functions {
		if s := (signature{f.Name, lua.Parameters(f.Name), f.IsVariadic}); f.IsQuery {
			m.queries = append(m.queries, s)
		} else {
			m.commands = append(m.commands, s)
		}
	}
	beside := luatest.Beside(path)
	if _, err := os.Stat(beside); errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	tests, err := luatest.LoadIn(beside, language)
	if err != nil {
		return nil, exit.Mark(err, exit.ErrRefused)
	}
	tests.Reach = m.reach
	if tests.HasWorkload() {
		m.tests = tests
	}
	if len(tests.ServiceNames()) > 0 {
		m.services = tests
	}
	return m, nil
}

// commandBytes is the maximum length of a command that every simulated node accepts.
const commandBytes = 64 << 10

// makeRoom raises the limits of a world so that the script fits into a message.
func (m *machine) makeRoom(o *sim.Options) {
	r := &o.Engine.Raft
	r.MaxMessageBytes = max(r.MaxMessageBytes, m.size+commandBytes)
	r.MaxUncommittedBytes = max(r.MaxUncommittedBytes, m.size+commandBytes)
}

// workload draws the operations of the clients of a world.
type workload struct {
	m       *machine
	w       *sim.World
	rng     *rand.Rand
	calls   *luatest.Workload // nil: drawn from the signatures
	mix     []pattern
	queries int                    // percent of all operations
	pool    []any                  // arguments of queries
	session bool                   // commands are sent in sessions, and applied once
	last    map[int]*sim.Operation // the last operation of each client
	watcher *watcher

	records map[*sim.Operation]func(result []byte) // see luatest.Workload.Recorder

	user, claims string // the caller of the workload's last call
	hasDrawn     bool   // the workload has made a call
}

// streamCalls is the random stream for calls. It is separate, so that calls do not depend on
// timing.
const streamCalls = 0x63616c6c73

// workload returns a sim.Options.Workload that counts the results of its calls.
func (m *machine) workload(calls tallies) func(*sim.World) func(*sim.Client) *sim.Operation {
	return func(w *sim.World) func(*sim.Client) *sim.Operation { return m.start(w, calls).next }
}

// start starts the workload of a world.
func (m *machine) start(w *sim.World, calls tallies) *workload {
	l := &workload{m: m, w: w, rng: rand.New(rand.NewPCG(w.Options.Seed, streamCalls)),
		watcher: m.watch(w, calls), records: map[*sim.Operation]func([]byte){}}
	l.queries, l.session, l.last = 10+10*l.rng.IntN(5), l.rng.IntN(2) == 0, map[int]*sim.Operation{}
	for _, draw := range pools {
		l.pool = append(l.pool, draw(l.rng))
	}
	if len(m.queries) == 0 {
		l.queries = 0
	}
	var err error
	if m.tests == nil {
		l.mix, err = l.patterns()
	} else {
		l.calls, err = m.tests.Workload(l.rng)
	}
	if err == nil && m.services != nil {
		err = serve(w, m.services)
	}
	if err != nil {
		w.Fail(ruleWorkload, "%v", err)
	}
	return l
}

// streamServices is the random stream for the responses of services.
const streamServices = 0x7365727665

// serve lets the services of a test file answer in a world.
func serve(w *sim.World, f *luatest.File) error {
	services, err := f.Services(rand.NewPCG(w.Options.Seed, streamServices))
	if err != nil {
		return err
	}
	for _, name := range f.ServiceNames() {
		w.UseFinal(name, f.Final(name))
		w.ServeRequests(name, func(
			key, body string, parts scripting.OutsideRequest,
		) (int, []byte, scripting.HeaderLines) {
			r, err := services.Respond(name, luatest.Received{Key: key, Body: body, Request: parts})
			if err != nil {
				w.Fail(ruleWorkload, "%v", err)
			}
			return r.Status, r.Body, r.Headers
		})
	}
	return nil
}

// ruleWorkload is the rule that is violated if the workload or a service fails.
const ruleWorkload = "workload"

// next draws an operation. Every other time it repeats one that was refused or has an unknown
// outcome, as programs do. Without a session, the operation may then be applied twice.
func (l *workload) next(c *sim.Client) *sim.Operation {
	last, op := l.last[c.ID], (*sim.Operation)(nil)
	record := l.records[last]
	delete(l.records, last)
	if record != nil && last.Fate == sim.Acked && last.Reply.Result.Failure == nil {
		record(last.Reply.Result.Value)
	}
	if last != nil && last.Fate > sim.Acked && last.ID%2 == 0 && !last.Open {
		op = &sim.Operation{Name: last.Name, Args: last.Args, Query: last.Query, Level: last.Level,
			MaxStale: last.MaxStale, User: last.User, Claims: last.Claims, Data: last.Data}
		l.watcher.madeUp[op], l.records[op] = l.watcher.madeUp[last], record
		l.watcher.extra[op] = l.watcher.extra[last]
	} else {
		op = l.draw()
	}
	if l.session && op.User != "" && !op.Query { // a session has one user
		op.Key = fmt.Sprint(len(l.w.History))
	}
	if l.session {
		op = c.InSession(op)
	}
	l.last[c.ID] = op
	return op
}

func (l *workload) draw() *sim.Operation {
	switch {
	case l.rng.IntN(100) < l.queries && (l.calls == nil || l.hasDrawn),
		l.calls == nil && len(l.mix) == 0:
		return l.query()
	case l.calls == nil:
		return l.generated()
	}
	call, err := l.calls.Next(l.w.Hosts[0].Wall() / 1e6)
	if err != nil {
		l.w.Fail(ruleWorkload, "%v", err)
		return nothing() // the world ends
	}
	if ok, isQuery := call.IsRequest(); ok {
		op := &sim.Operation{Name: call.Command, Args: call.Args, Query: isQuery}
		op.Data, _ = call.Encode() // Next has checked it
		l.records[op], l.hasDrawn = l.calls.Recorder(), true
		return op
	}
	for _, arg := range call.Args {
		l.remember(arg)
	}
	named := func(s signature) bool { return s.name == call.Command }
	var op *sim.Operation
	if !slices.ContainsFunc(l.m.commands, named) && slices.ContainsFunc(l.m.queries, named) {
		op = l.asking(call.Command, call.Args)
	} else {
		op = l.admitted(call.Command, call.Args)
	}
	l.user, l.claims, l.hasDrawn = l.calls.User(), l.calls.Claims(), true
	op.User, op.Claims = l.user, l.claims
	if op.Name == call.Command {
		op.Data, _ = call.EncodeIn(l.m.language) // Next has checked it
		l.records[op] = l.calls.Recorder()
	}
	return op
}

// maxPool bounds the arguments in the pool.
const maxPool = 64

// remember adds an argument to the pool. It replaces another if the pool is full.
func (l *workload) remember(arg any) {
	if len(l.pool) < maxPool {
		l.pool = append(l.pool, arg)
	} else {
		l.pool[l.rng.IntN(maxPool)] = arg
	}
}

// filler is the name of the query that a client asks if it has nothing else. No script has it.
const filler = "@none"

func nothing() *sim.Operation { return &sim.Operation{Name: filler, Query: true} }

// query draws a query, for the user of the last call of the workload.
func (l *workload) query() *sim.Operation {
	if len(l.m.queries) == 0 {
		return nothing()
	}
	q := l.m.queries[l.rng.IntN(len(l.m.queries))]
	args := make([]any, q.parameters)
	for i := range args {
		args[i] = l.pool[l.rng.IntN(len(l.pool))]
	}
	op := l.asking(q.name, args)
	op.User, op.Claims, l.watcher.extra[op] = l.user, l.claims, l.calls != nil
	return l.madeUp(op, q)
}

// madeUp marks an operation whose arguments the simulator has drawn, if its function takes any.
func (l *workload) madeUp(op *sim.Operation, f signature) *sim.Operation {
	if op.Name == f.name {
		l.watcher.madeUp[op] = f.parameters > 0 || f.isVariadic
	}
	return op
}

func (l *workload) asking(name string, args []any) *sim.Operation {
	levels := [...]core.ReadLevel{core.Linearizable, core.Linearizable, core.Linearizable, core.Stale,
		core.Lease, core.Bounded}
	return &sim.Operation{Name: name, Args: args, Query: true,
		Level: levels[l.rng.IntN(len(levels))], MaxStale: sim.Second / 2}
}
