// Package discovery lets nodes that share one configuration find each other. It gives a node its id
// and its peers before the node starts, and then keeps the members and their addresses current.
//
// Discovery has a port of its own, so it works with every transport. The port serves three requests
// in JSON, over TLS with the shared certificate on both sides if the node has TLS:
//
//	describe  returns a description of the node
//	join      asks the leader for an id
//	found     makes a waiting node the first member of a new cluster; only Init sends it
//
// These rules hold:
//
//  1. A node without data joins only if its own names have its address: see whyUnlisted. For
//     members, names only supply addresses.
//  2. A node without data never forms a cluster by itself, because empty volumes look like a first
//     start.
//  3. A node stores its id and the history of its cluster before it starts.
//  4. A new cluster serves no client until it has three voters. So a second founder, which finds no
//     nodes to join it, acknowledges no write.
//  5. No directory is deleted or replaced.
//  6. A waiting node watches its data path. After a change, it neither joins nor founds a cluster
//     until it has read the path again.
//  7. A node serves no client while another history has taken the place of its own: see rivals.go.
//
// Package plugins/server/internal/members/roster makes the decisions of the leader. Read next:
// Open, Agent.Join, Agent.Attend, then Init and OpenRestore.
package discovery
