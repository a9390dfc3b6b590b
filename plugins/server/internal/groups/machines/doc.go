// Package machines changes the machines of a cluster, and makes a node follow those changes.
//
// Operations turns an operator's request (create, drop, restore, recover, drain, rebalance) into a
// change of the machine directory. A Follower on each node then creates, moves and deletes replicas
// to match the directory. Packages placement and reconcile make the decisions for both, without
// I/O.
//
// Operations has one part for each job: creator, provisioner, mover, recoverer and scriptChecker.
// They commit changes through the editor, and learn what the nodes have from the inventory. No part
// refers to Operations.
//
// Read next: New, then Follow.
package machines
