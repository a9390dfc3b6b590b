// Package records owns the data directory of a running node: its identity, its incarnations, the
// list of its replicas, and the files in use.
//
// The records let a node notice that its directory is another node's, an older copy, or incomplete,
// at its start and while it runs. Package persist/nodedir defines their formats. The log and the
// snapshots belong to the store.
//
// Read next: Open, Records.Begin, then Store.
package records
