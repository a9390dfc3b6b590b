// Package replay has the tools that follow a Lua machine while a program plays a log on it.
// Commands are deterministic, so each does again what it did on the nodes.
//
//	Explain   what the calls of one entry have read and written, by line
//	Compare   which calls would end differently in another script
//	OnParts   which functions the entries run, and the rows that each writes
//	NewUndo   the rows that some entries have changed, and the commands that restore them
//
// The caller applies the entries, one at a time. A machine has one tool at a time, and no tool
// changes its digest. tidelock uses them for log explain, script push --replay and log undo.
package replay
