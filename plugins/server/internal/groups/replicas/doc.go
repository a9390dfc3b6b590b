// Package replicas holds the replicas of a node: for each group, its state machine, its timers and
// outside calls, and the layers between the router and the node.
//
// It does not decide which replicas the node has, nor which one gets a request: packages machines
// and route do. Read next: Set, then Replica.
package replicas
