package lua

// Rules has a switch for each difference between the versions of the language that this package
// runs. The zero value is version 6. Old logs must replay to the same states, so a correction that
// changes a result, a message or a price needs a switch. Use RulesOf: other combinations of
// switches are not tested, and no log names them.
type Rules struct {
	// WholeLists encodes a table as a list only if its keys are exactly 1 to n. Otherwise a list
	// with as many holes as other keys loses those keys.
	WholeLists bool

	// FrozenModules freezes all modules after loading. Otherwise a module that is reachable only
	// through require keeps changes between calls.
	FrozenModules bool

	// PacedFreeing frees the rows of deleted owners as fast as commands add rows, and with extra
	// entries while there are no commands. Otherwise each entry frees 512 rows. Package scripting
	// implements it.
	PacedFreeing bool

	// WorstCasePrices charges every operator and function for its worst input, and the stack as
	// memory. Otherwise some steps take thousands of times as long as others.
	WorstCasePrices bool

	// BuiltinDepth counts a built-in function that another one calls towards MaxDepth. Otherwise
	// only the registers limit such calls, at hundreds of megabytes of stack.
	BuiltinDepth bool

	// EqualityByLength charges == for all long strings of equal length. Otherwise it is free for
	// strings at the same address.
	EqualityByLength bool

	// ExactConversions makes string.format, tonumber and text that is used as a number follow Lua
	// 5.1 in every flag and form. Otherwise some flags are ignored and some numerals refused.
	ExactConversions bool

	// ExactIntegers refuses integer arguments that Lua 5.1 would wrap, and gives ctx.random 53 bits.
	// Otherwise they are cut to the nearest integer of 32 bits.
	ExactIntegers bool

	// ErrorMessages reports an error that is a table by its field message. Otherwise the message
	// is lost unless the table has a valid code too.
	ErrorMessages bool

	// ExactSums makes the method add of maps fail if a number cannot hold all digits of the sum.
	// Otherwise it rounds sums with a fraction.
	ExactSums bool

	// NullDeletes makes json.null as the whole value of a row delete the row, as nil does. Otherwise
	// the row exists and has no value.
	NullDeletes bool

	// LargeValues raises the limits of strings, values, results, calls and events, and undoes a
	// transaction in which a call exceeds a limit. Otherwise its other calls stay in force.
	LargeValues bool

	// Additions defines the names, options and fields that version 7 adds, and lets messages name
	// them. Otherwise they are absent, and messages keep their wording.
	Additions bool

	// HeldTimers keeps a timer that has crashed, or has failed after it set another, and runs it
	// again. Otherwise such a timer is lost. Package scripting implements it; it stays in force after
	// a rollback.
	HeldTimers bool

	// Additions8 is Additions for version 8.
	Additions8 bool

	// PricedPrint charges print for formatting a full line. Otherwise it costs as much as a lookup.
	PricedPrint bool

	// ConvertsOnce marks the rows that a script writes ahead of a conversion, which then leaves them.
	// Otherwise the function of convert also changes what the new version has written.
	ConvertsOnce bool

	// EmptyInnerMaps lets a push or rollback drop a map within rows if no owner has a row in it.
	// Otherwise any owner whose map was ever used refuses it. Package scripting implements it.
	EmptyInnerMaps bool

	// ChecksHidden also compares a new script with the collections that the running one does not
	// declare. Otherwise it may read a value as a map, or lose the maps within rows. Package
	// scripting implements it.
	ChecksHidden bool

	// RefusesNaN makes a checked parameter of the type number refuse NaN, with which every comparison
	// is false. Package scripting implements it.
	RefusesNaN bool

	// ChecksInvariant runs the invariant in a plan, and after a migrate that has written. Otherwise
	// only tests run it. Package scripting implements it.
	ChecksInvariant bool

	// TrailingSlash gives service:request the option trailing_slash. Otherwise no path ends in a
	// slash.
	TrailingSlash bool

	// ZoneRules adds version 2 of the library time and the command that replaces its zone rules.
	// Schedules follow those rules, unless the script loads only version 1. Otherwise all local times
	// follow the rules of version 1.
	ZoneRules bool

	// Room lets a full machine be emptied: the price of the method remove of maps does not grow with
	// a long range, the size leaves out the ids of owners, and state.exempt, state.uncounted, the
	// method remove_value and the order "scan" exist. Otherwise a deletion can exceed the limit of
	// steps.
	Room bool

	// HeaderDigests lets a route list the header authorization, and have the field digest. Otherwise
	// either refuses the script. Package scripting implements it.
	HeaderDigests bool

	// Blame gives the failure of a library its file and line, makes it an error if only the script
	// can have caused it, and gives malformed text the code bad_arguments in every decoder. Otherwise
	// the library alone decides, and the other decoders raise errors.
	Blame bool

	// OrdinaryText has version 2 of the libraries, and lets the method add of maps read "+5" and
	// json.decode skip a byte order mark. Otherwise these are refused.
	OrdinaryText bool

	// AnyText writes JSON for strings that are not UTF-8, and a response for any stored value, and
	// lets results and JSON nest deeper than stored values. Otherwise these are errors, except in a
	// route that is a query.
	AnyText bool

	// EveryRun holds each run of a schedule that fails, reports the times that do not run, and
	// defines the option catch_up. Otherwise a held run replaces the earlier one, and fail ends a run.
	// Package scripting implements it; it stays in force after a rollback.
	EveryRun bool

	// SiblingOptions lets the methods first, last, len, pairs, at and rank of maps take the options of
	// range, pairs a limit, and ctx.random a least value. Otherwise these are ignored or refused.
	SiblingOptions bool

	// TypedBounds makes the method remove of maps fail for a bound or prefix of a type that no row
	// has there. Otherwise it deletes all rows or none.
	// The error for a limit or a deadline that is a string says so.
	TypedBounds bool

	// KeptJSON keeps an empty object one in rows, timers and events, lets the declared type of a
	// result decide on its empty tables, and defines json.with_nulls. Otherwise a stored {} comes back
	// as [].
	KeptJSON bool

	// Deadlines defines the option within of outside calls. A call keeps its deadline after a
	// rollback.
	Deadlines bool

	// ConvertsApart gives the conversion of a row that a call reads limits of its own. Otherwise it
	// uses up those of the call.
	ConvertsApart bool

	// AnyFirstScript lets a machine that has never stored a row take an unrelated script. Otherwise
	// a push needs the same name and a higher version. Package scripting implements it.
	AnyFirstScript bool

	// KeptNulls makes an object remember its members that are null, writes them back into the
	// collection that they were read from, and defines json.keep_nulls. Otherwise a function without
	// json.with_nulls erases the nulls of each row that it rewrites.
	KeptNulls bool

	// RowTypes defines the option checked of collections, and tuples, tidelock.Page and tidelock.Time
	// in the declared types of results. Otherwise the option refuses the script, and such a type is
	// any.
	RowTypes bool

	// KeptFields lets a write to a checked collection have the undeclared fields of the row that it
	// replaces, and of the rows that the call has read. Otherwise a row that a later version has given
	// a new field cannot be updated after a rollback.
	KeptFields bool

	// WrittenNils fails a call that has nil in a prefix, as a bound of the method remove, or as the
	// value of a row or a state.value. It defines the option all of remove, and the method delete of
	// a state.value. Otherwise nil selects all rows, or deletes.
	WrittenNils bool

	// FailingReturns fails a command that returns nil or false with a message. Otherwise the message
	// is dropped, and the writes stay.
	FailingReturns bool

	// GuardedQueries asks the function allow for queries too. Otherwise it guards only commands.
	GuardedQueries bool

	// EnforcedTypes checks arguments and rows against their declared types. Otherwise only the
	// comment "check types" and the option checked do.
	EnforcedTypes bool

	// WholeDocuments keeps the nulls of every table that is stored or returned. Otherwise only
	// json.keep_nulls and a row that is written back keep them.
	WholeDocuments bool

	// ExplicitRoutes refuses a route that does not say that it is public, if the script has allow, or
	// whether its header cookie is a digest. Otherwise it is public, and the cookie is logged.
	ExplicitRoutes bool

	// RetriedDeliveries undoes a delivery to a webhook whose status is 300 or more. Otherwise it
	// counts as delivered, and the sender's retry runs nothing.
	RetriedDeliveries bool

	// StrictEscapes refuses the escapes of later versions of Lua, and those above 255. Otherwise they
	// give other bytes than their author expects.
	StrictEscapes bool

	// SecretRandom derives math.random and ctx.random from the secret seed. Otherwise a client can
	// compute them from the position and time of the entry.
	SecretRandom bool

	// DottedModules lets require read a dot as the end of a folder, and take capitals, "-", init.lua
	// and the libraries of Lua. It leaves a module's assignments to frozen variables to the checker.
	// Otherwise these are errors.
	DottedModules bool

	// CallableMetamethods lets a metamethod be a table with __call. Otherwise it must be a function.
	CallableMetamethods bool

	// Additions13 is Additions for version 13: the option leases of a map, the method next_token of
	// a state.value, count_bits, and the internal function that learns of subscribers.
	Additions13 bool

	// Migrations replaces the fields migrate, convert and rollback of a script by the list migrations.
	Migrations bool
}

// RulesOf returns the rules of a version of the language, from 6 on.
func RulesOf(version uint32) Rules {
	since7, since8, since9, since10 := version >= 7, version >= 8, version >= 9, version >= 10
	since11, since12, since13 := version >= 11, version >= 12, version >= 13
	return Rules{
		WholeLists:    since7,
		FrozenModules: since7,
		PacedFreeing:  since7,

		WorstCasePrices:  since7,
		BuiltinDepth:     since7,
		EqualityByLength: since7,
		ExactConversions: since7,
		ExactIntegers:    since7,
		ErrorMessages:    since7,
		ExactSums:        since7,
		NullDeletes:      since7,
		LargeValues:      since7,
		Additions:        since7,

		Additions8:     since8,
		PricedPrint:    since8,
		ConvertsOnce:   since8,
		EmptyInnerMaps: since8,
		ChecksHidden:   since8,
		HeldTimers:     since8,

		RefusesNaN:      since9,
		ChecksInvariant: since9,
		TrailingSlash:   since9,
		ZoneRules:       since9,
		Room:            since9,
		HeaderDigests:   since9,
		Blame:           since9,
		OrdinaryText:    since9,
		AnyText:         since9,
		EveryRun:        since9,

		SiblingOptions: since10,
		TypedBounds:    since10,
		KeptJSON:       since10,
		Deadlines:      since10,
		ConvertsApart:  since10,
		AnyFirstScript: since10,

		KeptNulls: since11,
		RowTypes:  since11,

		KeptFields: since12,

		WrittenNils:         since13,
		FailingReturns:      since13,
		GuardedQueries:      since13,
		EnforcedTypes:       since13,
		WholeDocuments:      since13,
		ExplicitRoutes:      since13,
		RetriedDeliveries:   since13,
		StrictEscapes:       since13,
		SecretRandom:        since13,
		DottedModules:       since13,
		CallableMetamethods: since13,
		Additions13:         since13,
		Migrations:          since13,
	}
}

// MaxString returns the limit of the bytes of a string that a script makes.
func (r *Rules) MaxString() int {
	if r.LargeValues {
		return 8 << 20
	}
	return MaxString
}

// Rules returns the rules that the VM was made with.
func (vm *VM) Rules() Rules { return vm.rules }
