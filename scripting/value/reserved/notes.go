package reserved

import "strings"

// The warnings and notes of the query Losses are sentences without a code. Released clients and
// nodes know some of them by these words, which are therefore part of the protocol and never
// change. The machine builds its sentences from them, and only this file reads them.
const (
	// NoteFirstScript begins the warning that a script replaces that of a machine without rows.
	NoteFirstScript = "the machine has stored no row"
	// NoteOldExport begins a note about earlier clients, which only nodes of version 0.9 send.
	NoteOldExport = "raft-client export of"
	// NoteMigrated is in the note that a migrate would run on data that is migrated already.
	NoteMigrated = "was rolled back, and the data has stayed migrated"
	// NoteListTimers ends the warning that timers will be held.
	NoteListTimers = "raft-client timers list"
	// NoteListCalls ends the warning that outside calls will be held.
	NoteListCalls = "raft-client calls list"
)

// IsHarmless reports whether a sentence of Losses is about something other than harm to the data.
func IsHarmless(note string) bool {
	return strings.HasPrefix(note, NoteFirstScript) || strings.HasPrefix(note, NoteOldExport)
}

// RepeatsMigration reports whether a text has the sentence of Losses with NoteMigrated.
func RepeatsMigration(text string) bool { return strings.Contains(text, NoteMigrated) }

// EndsWithCommand reports whether a sentence of Losses ends with a command for the machine.
func EndsWithCommand(note string) bool {
	return strings.HasSuffix(note, NoteListTimers) || strings.HasSuffix(note, NoteListCalls)
}
