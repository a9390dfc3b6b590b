package main

// timers are the mutants of held timers and schedules.
var timers = []Mutant{
	{
		Name: "a timer whose command is missing is dropped",
		File: "scripting/internal/script/failure.go",
		Old:  "Limit, UnknownCommand, BadArguments,", New: "Limit, BadArguments,",
		Violates: "no timer is lost",
	}, {
		Name: "a timer that fails drops its series", File: "scripting/internal/deferred/timers.go",
		Old: "ts.Effects.TimersSet() != before)", New: "ts.Effects.TimersSet() < before)",
		Violates: "no timer is lost",
	}, {
		Name: "a timer is dropped after a rollback to 7", File: "scripting/internal/deferred/held.go",
		Old: "case ts.Effects.Holds():", New: "case ts.Writer.Rules.HeldTimers:",
		Violates: "no timer is lost",
	}, {
		Name: "a timer stays held after its retry", File: "scripting/internal/effects/held.go",
		Old: "s.setRound(r)\n\tif ok {", New: "s.setRound(r)\n\tif false {",
		Violates: "a timer ends once",
	}, {
		Name: "a push retries no held timer", File: "scripting/internal/deferred/held.go",
		Old: "\tts.Effects.RetryAll(now)\n", New: "",
		Violates: "a timer runs when it is due",
	}, {
		Name: "a push gives a schedule a second timer", File: "scripting/internal/effects/schedules.go",
		Old: "\t\tif exists {\n", New: "\t\tif false {\n",
		Violates: "a timer ends once",
	}, {
		Name: "a schedule skips a timer", File: "scripting/internal/effects/schedules.go",
		Old:      "err = s.setNext(&c, after, next)\n\ts.Commit()",
		New:      "err = s.setNext(&c, after+60_000, next)\n\ts.Commit()",
		Violates: "a schedule has one next timer",
	}, {
		Name: "a held run replaces the one before", File: "scripting/internal/effects/schedules.go",
		Old: "!ok || t.IsRun || c.last", New: "!ok || c.last",
		Parts: "timetable",
	}, {
		Name: "missed times of a schedule are not reported", File: "scripting/internal/effects/runs.go",
		Old: "s.skipLater(c, Missed, now, next)", New: "nil",
		Parts: "timetable",
	},
}
