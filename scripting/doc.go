// Package scripting is the replicated state machine that a Lua script defines.
//
// A script declares collections while it loads, and returns a table of commands and queries. The
// Machine executes commands from the log, one at a time and atomically, and answers queries, in
// parallel on views. docs/reference/lua.md is the manual for authors of scripts.
//
// This package has the Machine, which runs commands with the help of its parts, and the functions
// that encode calls. Read machine.go first. apply.go follows a command, query.go a query,
// lifecycle.go a push, and reserved_table.go lists the calls whose names begin with @. Each part
// imports only parts that follow it in this list:
//
//	internal/views     answers queries, including the reserved ones, such as @events
//	internal/deferred  fires timers, and ends calls to outside services
//	internal/upkeep    expires, frees, sorts and converts rows
//	internal/takeover  how one script replaces another; plans and trials
//	internal/current   the state that commands write, and its limits of size and memory
//	internal/stored    reads zone rules and other stored records
//	internal/requests  the arguments of reserved calls, and the loop of a batch
//
// Apply, Restore and all parts but views decide replicated results: old logs must replay unchanged.
// The tests of the whole machine are in internal/behaviour. The other main packages are:
//
//	value               the encoding of commands, results and stored values
//	value/reserved      the names of the reserved calls, and all texts that code may match
//	lua                 the interpreter of the language from version 6 on
//	luatest             runs the tests of a script, which are written in Lua
//	gomachine           a state machine of Go functions, in place of a script
//	replay              tools that run logged calls again: explain, compare and undo
//	internal/state      collections, the only state that a script keeps between calls
//	internal/sandbox    the interpreter of version 5, which release 0.1 ran; frozen
//	internal/bundle     the text of scripts: their files, and errors by file and line
//	internal/calls      the functions of the script that a request runs
//	internal/installed  the script that runs: loading, history, libraries, types
//	internal/script     what scripts of all versions of the language share
//	internal/language   what scripts of version 6 and later can use besides Lua
//	internal/language5  the same for version 5; frozen
//	internal/effects    the storage of events and timers
//	internal/watch      what observers and subscribers learn of the commands
//	internal/journal    the writes of a command as changes of rows
//	internal/undo       the command that gives rows their earlier values
//	internal/tap        what package replay has of a machine
//	internal/lint       mistakes in a script, and in a push
//
// Frozen packages must not change: replicas that apply a log of that version must get the results
// that other replicas got, errors and exceeded limits included.
//
// # Adding a reserved call
//
// A reserved call, such as @events, belongs to the Lua machine and not to the script.
//
//  1. Declare the name as a constant, in value/reserved if other packages send it, and otherwise in
//     internal/requests. A query is a method of views.View.
//  2. Add its row to reservedCalls. Old logs may hold any name as an unknown command. So the rule
//     that enables a command must be false in all released languages, and the row must have
//     noSubject.
//  3. If the call runs functions of the script, add it to wrappers in internal/calls, and to
//     TestWrappedFunctionHasOneName in plugins/monitor.
//  4. Add a sample to samplesFor in reserved_golden_test.go, and run
//     TestReservedCallsKeepTheirAnswers with -rewrite. The golden file must only gain lines.
//
// # In a program of your own
//
// A machine runs without a cluster as well:
//
//	src, err := scripting.ReadSource("hits.lua") // with all that it requires
//	m, err := scripting.New(src, scripting.Config{Language: 7})
//	call, err := scripting.EncodeCall("hit", "/home")
//	entry := core.Entry{Position: core.Position{Term: 1, Index: 1}, Data: call}
//	results, err := m.Apply(nil, []core.Entry{entry})
//	query, err := scripting.EncodeCall("top")
//	top, err := scripting.DecodeValue(m.Query(query).Value)
//
// The log of a machine that New made does not say in which version of the language its entries ran.
// So all nodes of a group are given the same Config.Language, which never changes: write its
// number, because NewestLanguage rises with new releases. A machine that NewEmpty made has no
// script until the log installs one, as on a node: see EncodeInstallIn and EncodePushIn. All nodes
// must support the version of the language that these entries name; see LanguageOf.
//
// ReadSourceFS reads a script that is embedded in the program.
//
// Package lua is the interpreter alone; Attach defines fail, json and msgpack in it.
package scripting
