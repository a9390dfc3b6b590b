// Package e2e has end-to-end tests, and the functions with which tests run the programs as
// processes: they build the programs once, start, pause, kill and restart nodes, and wait for
// conditions with a timeout.
//
//	programs, err := e2e.Build(dir)                // once, in TestMain
//	cluster := programs.Cluster(t, 3)              // three nodes on free ports
//	cluster.Client(t, "put", "x", "1").Want(t, exit.OK, "OK leader=")
//	cluster.Node(cluster.Leader(t)).Kill(t)
package e2e
