// Package retained keeps older snapshots and the entries after them, so that
// the state of a recent moment can be replayed. The flag --history sets for how long.
//
// A store compacts its log as it would without this package, so its files stay short, and a start
// reads no more of them. Before a new snapshot is recorded, Log.Copy copies the entries that it
// replaces into a file: a piece. A piece follows a snapshot, its base. The body of a base stays
// where it is, because Log.Snapshots does not remove it:
//
//	base 0     base 900     (removed)      recorded snapshot
//	| piece    | piece      | piece        | the log of the store
//	`- chain -'`-------- chain -----------'
//
// A chain is a base with the pieces that depend on it. The oldest chain is removed when it has
// expired, or when the limit in bytes is exceeded. Nothing that a node needs is among these files,
// so no error of this package stops a node.
//
// Read next: format.go draws a piece, copy.go writes it, read.go reads it, and remove.go ends it.
package retained
