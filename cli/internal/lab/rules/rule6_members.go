package rules

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func followRule() rule {
	return rule{
		name: "6 members", says: "Clients follow the cluster.",
		probe: (*Workload).probeMembers, check: checkFollowing,
	}
}

// Overview is the output of cluster status that was given the address of one node.
type Overview struct {
	Span
	From Node
	diagnose.Overview
}

// probeMembers asks one node for all.
func (w *Workload) probeMembers(ctx context.Context, r *rand.Rand) {
	o := Overview{Span: Span{Begin: time.Now()}, From: pick(r, w.period().Nodes)}
	out, _ := w.Operate(ctx, "cluster", "status", "--output", "json", "--endpoints", o.From.API)
	_ = json.Unmarshal([]byte(out), &o.Overview) // after an error it has no nodes
	o.End = time.Now()
	w.note(func(h *History) { h.Overviews = append(h.Overviews, o) })
}

func checkFollowing(h *History, v *Verdict) {
	for _, o := range h.Overviews {
		t, ok := h.steady(o.Span)
		for _, n := range t.Nodes {
			if !ok || !t.mustWork(o.From.ID) || n.State != Running {
				continue
			}
			v.judge("members found", slices.ContainsFunc(o.Nodes, func(r diagnose.Row) bool {
				return r.Node == n.ID && r.Endpoint == n.API && r.Error == ""
			}), o.End, "cluster status at %v does not find %v in %v: %+v", o.From, n, t, o.Nodes)
		}
	}
	for _, c := range h.Calls {
		t, ok := h.steady(c.Span)
		if ok && c.At.ID == 0 && t.IsWhole() && t.mustWork(0) && c.Want == (Want{}) && c.Via != Native {
			v.judge(h.replaced("calls at the gateway", t), c.Outcome == Done, c.End, "%v in %v", c, t)
		}
	}
	for _, s := range h.Streams {
		if s.Via == Native {
			checkWatch(h, v, s)
		}
	}
}

// checkWatch checks that raft-client watch, once it has begun, ends only after a restore, and that
// it prints the last write.
func checkWatch(h *History, v *Verdict, s *Stream) {
	for _, c := range s.Connections {
		if _, ok := h.epoch(c.Span); ok && len(c.Messages) > 0 {
			v.judge("watches", c.HasLeft, c.End, "raft-client watch has ended: %v", c.Err)
		}
	}
	if h.Last.Outcome == Done {
		v.judge(h.replaced("watches that catch up", h.Periods[len(h.Periods)-1].Truth),
			s.hasReached(h.Last), h.Last.End, "raft-client watch has not reached %v", h.Last.Record)
	}
}

// replaced returns another kind of observation if none of the first nodes is left.
func (h *History) replaced(kind string, now Truth) string {
	isLeft := func(id core.NodeID) bool { _, ok := now.node(id); return ok }
	if h.Periods[0].count(func(n Node) bool { return isLeft(n.ID) }) == 0 {
		return kind + " after all nodes were replaced"
	}
	return kind
}
