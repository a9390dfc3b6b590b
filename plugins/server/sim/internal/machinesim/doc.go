// Package machinesim runs clusters with many machines in virtual time. It tests the directory,
// moves and revocations across groups; plugins/server/sim tests one group.
//
// The nodes run production code with default timing: node.Handler, the write-ahead log, the codec,
// core/session, core/directory, and the packages placement and reconcile. The simulator stands in
// for the server around them: it routes and stamps requests by the copies of the directory and the
// policy on each node. The machines are lists of numbers.
//
// A world has one goroutine, and draws everything from its seed. For a while an operator, clients
// and faults act at the same time. Then all is healed, and the cluster has to come to rest.
//
// Read next: run.go, the rules in rules.go, then operator.go, faults.go and outages.go.
package machinesim
