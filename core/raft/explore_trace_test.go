package raft_test

import (
	"fmt"
	"slices"
	"strings"
)

// This file records how the explorer has reached each state, and prints the way to a failure.

// stateNumber counts the states of a search in the order of their discovery, from 0.
type stateNumber int32

// searchEdge is the last step on the way to a state.
type searchEdge struct {
	from  stateNumber
	event nodeEvent
	node  int8 // the index of the node; noNode: messages were lost or delayed
}

func networkEdge(v *visit) searchEdge { return searchEdge{from: v.number, node: noNode} }

// fail ends the search with an error that lists the events up to an edge. A message that is not
// listed was lost or is still in flight.
func (x *explorer) fail(last searchEdge, err error) {
	if x.err != nil {
		return
	}
	var lines []string
	for edge := last; ; edge = x.edges[edge.from] {
		if edge.node != noNode {
			lines = append(lines, x.describe(edge))
		}
		if edge.from == 0 {
			break
		}
	}
	slices.Reverse(lines)
	x.err = fmt.Errorf("%w, after\n%s", err, strings.Join(lines, "\n"))
}

func (x *explorer) describe(edge searchEdge) string {
	kind, argument := edge.event.kind(), edge.event.argument()
	switch {
	case kind == evDeliver:
		return fmt.Sprint("    ", x.messages[argument])
	case argument == 0:
		return fmt.Sprintf("%d: %s", edge.node+1, eventRules[kind].name)
	}
	return fmt.Sprintf("%d: %s %d", edge.node+1, eventRules[kind].name, argument)
}
