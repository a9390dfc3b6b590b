// Package replay (not meant for users) has the tools that follow a Lua machine while a client plays
// a log on it. Commands are deterministic, so each does again what it did on the nodes.
//
//	Explain   what the calls of one entry have read and written, by line
//	Compare   which calls would end differently in another script
//	NewUndo   the rows that some entries have changed, and the commands that restore them
//
// The caller plays the entries, through the session machine that wraps the Lua one. No tool changes
// the digest of the machine.
package replay
