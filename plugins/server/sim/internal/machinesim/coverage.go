package machinesim

import (
	"fmt"
	"strings"
)

// counter names a case that seeds have to reach.
type counter string

// The counters.
const (
	created       counter = "machine created"
	replaced      counter = "machine replaced"
	givenUp       counter = "creation given up"
	dropped       counter = "machine dropped"
	droppedInMove counter = "machine dropped in a move"
	rescued       counter = "machine without a majority"
	moved         counter = "replica moved"
	movedSeveral  counter = "several replicas moved at once"
	sideBySide    counter = "small move beside another"
	returned      counter = "replica created on a node that had one"
	turnedBack    counter = "cancelled move turned back"
	repaired      counter = "group repaired"
	healedOne     counter = "replica of a silent node replaced"
	retargeted    counter = "move to a silent node given another target"
	healedBack    counter = "move to a silent node turned back"
	completed     counter = "last replica added"
	adopted       counter = "group ahead of the directory"
	installed     counter = "snapshot of a machine received"

	added      counter = "node added"
	removed    counter = "node removed"
	destroyed  counter = "node destroyed"
	vanished   counter = "host replaced without the operator"
	diskLost   counter = "disk lost"
	logLost    counter = "log of a machine lost"
	noMajority counter = "default group without a majority"
	recovered  counter = "cluster recovered"

	cutAtRecords  counter = "power cut after saving records began"
	cutAtCreation counter = "power cut after a creation began"
	cutAtDeletion counter = "power cut after a deletion began"
	cutAtWrite    counter = "power cut at any write"

	written              counter = "write acknowledged"
	read                 counter = "read answered"
	relayed              counter = "request relayed"
	revoked              counter = "revocation returned"
	disabled             counter = "access control turned off"
	askedAfterDrop       counter = "request after its drop"
	askedAfterRevocation counter = "request after its revocation"
)

// counters lists all of them.
var counters = []counter{
	created, replaced, givenUp, dropped, droppedInMove, rescued, moved, returned, turnedBack, repaired,
	adopted, installed, added, removed, destroyed, diskLost, logLost, noMajority, recovered,
	cutAtRecords, cutAtCreation, cutAtDeletion, cutAtWrite, written, read, relayed, revoked, disabled,
	askedAfterDrop, askedAfterRevocation, movedSeveral, sideBySide, completed, healedOne,
	retargeted, healedBack, vanished,
}

// coverage counts how often each case was reached.
type coverage map[counter]int

func (w *world) count(c counter) { w.coverage[c]++ }

func (w *world) countIf(c counter, is bool) {
	if is {
		w.count(c)
	}
}

func (c coverage) String() string {
	var b strings.Builder
	for _, name := range counters {
		fmt.Fprintf(&b, "%9d %s\n", c[name], name)
	}
	return b.String()
}
