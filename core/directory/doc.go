// Package directory lists the machines of a cluster, and the nodes that should hold their replicas.
// The machine methods of transport/client take and return its types.
//
// The Directory is replicated state of core.DefaultGroup, beside the users (core/session). It only
// records decisions: placements are computed by the node that proposes them, and the leader of each
// group changes its membership to match. A Group passes through these states:
//
//	creating ──report──> ready ──drop──> dropped ──all replicas deleted──> (gone)
//	    └─────────────────fail─────────────^
//
// Three rules keep a replica from being deleted while a majority needs it:
//
//  1. Each placement has an epoch. The leader writes it into the membership with every change, and
//     the group refuses a change with a lower one.
//  2. Only a committed membership without the node at the current epoch, or a drop, creates a
//     Removal.
//  3. A node with a Removal gets no new replica of that group until it has reported the deletion.
//
// A restored cluster begins with the machines of the old one in Directory.Unrestored.
//
// Start with Directory and Group, then read change.go. Clients use Request.
package directory
