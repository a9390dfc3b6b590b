package diagnose

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// errorsOf returns the causes and nodes of the errors of a view.
func errorsOf(v *View) string {
	var list []string
	for _, f := range v.checkedFindings() {
		if f.Severity == Error {
			list = append(list, fmt.Sprint(f.Cause, f.Nodes))
		}
	}
	return strings.Join(list, " ")
}

// TestUnknownVoterIsAnError reaches only node 2, which hears its leader.
func TestUnknownVoterIsAnError(t *testing.T) {
	heard, missed := core.PeerStatus{HeardMS: 10}, core.PeerStatus{HeardMS: 9000, GreetedMS: 9000}
	unknown := core.PeerStatus{HeardMS: -1}
	inside := func(change func([]Node)) *Overview {
		nodes := healthyNodes()
		change(nodes)
		return new(NewView(nodes).checkedOverview())
	}
	works := inside(func([]Node) {})
	dead := inside(func(w []Node) { silent(w, 3) })
	full := inside(func(w []Node) { w[2].Status.Disk.State = core.DiskFull })
	for name, c := range map[string]struct {
		peer    core.PeerStatus
		witness *Overview
		want    string
	}{
		"heard":                   {heard, nil, "api_unreachable[3]"},
		"heard, and works":        {heard, works, ""},
		"missed":                  {missed, nil, "down[3]"},
		"unknown":                 {unknown, nil, "api_unreachable[3]"},
		"witness without leader":  {unknown, &Overview{}, "api_unreachable[3]"},
		"works for the witness":   {unknown, works, ""},
		"dead for the witness":    {unknown, dead, "down[3]"},
		"dead for both":           {missed, dead, "down[3]"},
		"heard, with a full disk": {heard, full, "disk_full[3]"},
	} {
		nodes := healthyNodes()[1:2]
		c.peer.Node = 3
		nodes[0].Status.Peers[1] = c.peer
		v := NewView(nodes)
		v.Consult(func(string) (Overview, error) {
			if c.witness == nil {
				return Overview{}, errors.New("no HTTP")
			}
			return *c.witness, nil
		})
		if got := errorsOf(v); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnseenVoterThatMustNotLeadIsAnError(t *testing.T) {
	nodes := healthyNodes()[:1]
	if got := errorsOf(NewView(nodes)); got != "" {
		t.Errorf("the leader hears all: got %s", got)
	}
	nodes[0].Status.Groups[0].Members[2].Barred = true
	if got, want := errorsOf(NewView(nodes)), "api_unreachable[3]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
