package diagnose

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has the steps that several rules advise.

// start returns the act of starting nodes on their data. It is no command, because without its
// other flags, tidelock node --id N would begin a cluster of its own.
func start(nodes ...core.NodeID) Step {
	return do(actStart, "start %s as before, on the same data directory",
		nodeNames(nodes)).at(nodes...)
}

// stop returns the act of stopping a node until a later step starts it.
func stop(id core.NodeID) Step { return do(actStop, "stop node %d", id).at(id) }

// copyData returns the act of saving all that a node has.
func copyData(id core.NodeID) Step {
	return do(actCopyData, "copy the data directory of node %d; tidelock log can read its writes "+
		"from the copy", id).at(id)
}

// startEmpty returns the act of starting a member without its data. The flag keeps it from
// beginning a cluster of its own.
func (v *View) startEmpty(id core.NodeID) Step {
	s := do(actStartEmpty, "stop node %d, move its data directory away, and start it without "+
		"--peers, but with", id).at(id).without("--peers")
	if others := v.join(id); others != "" {
		return s.with("--join %s", others)
	}
	return s.with("--join MEMBERS")
}

// join returns the value of --join for a node.
func (v *View) join(id core.NodeID) string {
	var others []string
	for _, r := range v.Voters {
		if r.ID != id {
			others = append(others, fmt.Sprintf("%d=%s", r.ID, r.Member.Addr))
		}
	}
	return strings.Join(others, ",")
}

// reconfigure returns the act of restarting a node with other flags.
func reconfigure(id core.NodeID, format string, args ...any) Step {
	return do(actReconfigure, "restart node %d as before, but with", id).at(id).with(format, args...)
}

// update returns the act of replacing the program of a node.
func update(id core.NodeID) Step {
	return do(actUpdate, "update the binary of node %d", id).at(id)
}

// putBack returns the act of giving nodes the newest copies of their data.
func putBack(nodes ...core.NodeID) Step {
	return do(actPutBack, "stop %s, put back the newest copy of the data directory, and start it; "+
		"keep the directory that this replaces", eachInTurn(nodes)).at(nodes...)
}

// replaceFile returns the act of repairing one replica. A copy of the whole directory would lack
// what the other machines of the node have written since.
func replaceFile(nodes ...core.NodeID) Step {
	return do(actReplaceFile, "stop %s, move the damaged file away, put the copy in its place, "+
		"and start it; keep all other files, which may be newer than their copies",
		eachInTurn(nodes)).at(nodes...)
}

// eachInTurn names running nodes that must not stop together, because other machines need them.
func eachInTurn(nodes []core.NodeID) string {
	if len(nodes) == 1 {
		return nodeNames(nodes)
	}
	return "each of " + nodeNames(nodes) + " in turn"
}

// freeSpace returns the act of making room on the disk of a node.
func freeSpace(id core.NodeID) Step {
	return do(actFreeSpace, "free some space on the disk of node %d", id).at(id)
}

// renew returns the act of replacing a certificate of a node.
func renew(id core.NodeID, file string) Step {
	return do(actRenew, "on the host of node %d: put a new certificate into %s; it is read without a "+
		"restart", id, file).at(id).into(file)
}

// trust returns the act of replacing the authorities of a node.
func trust(id core.NodeID, file string) Step {
	return do(actTrust, "on the host of node %d: put the CA certificate of the other nodes into %s; "+
		"it is read without a restart", id, file).at(id).into(file)
}

// resync returns the command that replaces the state of a replica.
func resync(id core.NodeID, flags ...string) Step {
	s := run("tidelock cluster resync %d", id)
	s.Command = append(s.Command, flags...)
	return s
}

// askAtAll returns the act of asking all nodes.
func askAtAll() Step {
	return run("tidelock cluster why --endpoints LIST").as(actAskThere).
		saying("with the --api-listen addresses of all nodes")
}

// adviseToAskAll adds the remedy of asking all nodes, for a report that may have come from that.
func (f *Finding) adviseToAskAll() {
	f.adviseIf(when(ifUnasked, nil, "some nodes were not asked"), askAtAll())
}

// addNode returns the command that adds a node.
func addNode() Step {
	return run("tidelock cluster add ID HOST:PORT").
		saying("add a node with an id that was never used, and start it as this prints")
}

// dropMachine returns the step that deletes a machine.
func dropMachine(name string) Step {
	return run("tidelock machine drop %s --confirm %s", name, name)
}

// emptyNodes prepares stopped nodes for a restore. With discovery, that needs nodes that wait.
const emptyNodes = "move each node's data directory away, and keep it; with --discover, also " +
	"start the nodes on all hosts, where they wait without data"

// restoreCluster returns the act of beginning a new cluster from a backup. With discovery, each
// restored node would begin a cluster of its own.
func restoreCluster() Step {
	return do(actRestore, "stop all nodes; %s; then run tidelock restore: with --discover on one "+
		"host, else on each with the same backup, before its node starts", emptyNodes)
}

// describe returns the command that shows the replicas of a machine.
func describe(name string) Step { return look("tidelock machine describe %s", name) }

// rebalance returns the steps that spread the replicas.
func rebalance() []Step {
	return []Step{look("tidelock cluster rebalance --plan"), run("tidelock cluster rebalance")}
}
