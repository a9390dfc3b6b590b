package rules

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func findingRule() rule {
	return rule{
		name: "7 findings", says: `"Nothing is wrong" means it, and a finding names the true cause.`,
		probe: (*Workload).probeWhy, check: checkFindings,
	}
}

// Report is the output of cluster why, or the answer of the gateway to /v1/cluster/why.
type Report struct {
	Span
	diagnose.Report
	Text string
	// Confirmed has the indexes of the findings for which Workload.Confirms holds.
	Confirmed []int
}

func (w *Workload) probeWhy(ctx context.Context, random *rand.Rand) {
	r := Report{Span: Span{Begin: time.Now()}}
	if p := w.period(); random.IntN(3) == 0 && p.mustWork(0) {
		l := w.openHTTP(p.Gateway.API)
		defer l.close()
		_, r.Text = l.ask(ctx, http.MethodGet, "/v1/cluster/why", w.config.Users.App)
	} else {
		r.Text, _ = w.Operate(ctx, "cluster", "why", "--output", "json") // findings are an error
	}
	_ = json.Unmarshal([]byte(r.Text), &r.Report) // after an error it has no headline
	for i, f := range r.Findings {
		if w.Confirms(ctx, f) {
			r.Confirmed = append(r.Confirmed, i)
		}
	}
	r.End = time.Now()
	w.note(func(h *History) { h.Reports = append(h.Reports, r) })
}

const (
	// stampError is how far the time of the log may be from the true one.
	stampError = time.Duration(core.MaxClockError) + time.Second
	// clockError is the least error of a clock that cluster why has to report.
	clockError = 4 * time.Second
	// mixedTime is the least time for which versions must differ before that is a finding.
	mixedTime = 15 * time.Minute
)

// scene is a report with the truth about it.
type scene struct {
	*History
	Truth
	Report
}

// causes says for each cause whether a finding is true. Others are only if Truth.Causes has them,
// or if they are Report.Confirmed.
var causes = map[string]func(s scene, nodes []core.NodeID) bool{
	"down":           func(s scene, nodes []core.NodeID) bool { return s.state(nodes[0]) != Running },
	"partition":      func(s scene, n []core.NodeID) bool { return s.cutsBetween(n[0], n[1]) == 2 },
	"one_way":        func(s scene, n []core.NodeID) bool { return s.cutsBetween(n[0], n[1]) == 1 },
	"no_leader":      func(s scene, _ []core.NodeID) bool { return s.count(s.canLead) == 0 },
	"replaying":      func(s scene, _ []core.NodeID) bool { return s.count(s.canLead) == 0 },
	"no_quorum":      func(s scene, _ []core.NodeID) bool { return s.running() < s.majority() },
	"nobody_answers": func(s scene, _ []core.NodeID) bool { return s.running() == 0 },
	"lagging":        func(s scene, nodes []core.NodeID) bool { return !s.mustWork(nodes[0]) },
	"not_ready":      func(s scene, nodes []core.NodeID) bool { return !s.mustWork(nodes[0]) },
	"clock_skew": func(s scene, nodes []core.NodeID) bool {
		n, _ := s.node(nodes[0])
		agreeing := s.count(func(o Node) bool { return o.State == Running && o.Clock == n.Clock })
		return 2*agreeing <= s.running()
	},
	"log_ahead": func(s scene, _ []core.NodeID) bool {
		behind := s.count(func(n Node) bool { return n.State == Running && n.Clock < 0 })
		return s.wereClocksAhead(s.End) || 2*behind > s.running()
	},
	"backup_fails": func(s scene, nodes []core.NodeID) bool {
		return s.ever(Span{s.Begin.Add(-s.backupTime()), s.End}, func(t Truth) bool {
			return t.BackupsFail || t.IsVague || !t.mustWork(nodes[0])
		})
	},
	"script_mismatch": func(s scene, _ []core.NodeID) bool {
		return len(s.Pushes) > 0 && !s.Pushes[0].After(s.End)
	},
	"script_versions_differ": func(s scene, _ []core.NodeID) bool {
		return s.End.Sub(s.Start) >= mixedTime // parts push to machines of their own
	},
	"machine_no_quorum": hasFault, "machine_no_leader": hasFault, "survey_failed": hasFault,
	"replica_not_ready": func(s scene, nodes []core.NodeID) bool {
		isUnhindered := func(id core.NodeID) bool { return !s.MayHinder(id) }
		return s.Slack > 0 || !slices.ContainsFunc(nodes, isUnhindered)
	},
	"unconfirmed":  hasFault,
	"unreplaced":   hasFault,
	"healing":      hasFault,
	"cannot_heal":  hasFault,
	"disk_slow":    func(s scene, _ []core.NodeID) bool { return s.Slack > 0 },
	"long_command": func(s scene, _ []core.NodeID) bool { return s.Slack > 0 },
}

func hasFault(s scene, _ []core.NodeID) bool { return !s.IsWhole() }

func checkFindings(h *History, v *Verdict) {
	for _, r := range h.Reports {
		t, ok := h.steady(r.Span)
		if !ok {
			continue
		}
		s := scene{h, t, r}
		v.judge("reports", r.Headline != "", r.End, "in %v, cluster why says %s", t, r.Text)
		for i, f := range r.Findings {
			isTrue := causes[f.Cause] != nil && causes[f.Cause](s, f.Nodes) ||
				slices.Contains(r.Confirmed, i)
			v.judge("findings "+f.Cause, isTrue || t.Allows(f), r.End,
				"in %v, cluster why says %s: %s %q", t, f.Cause, f.Text, f.Evidence)
			v.judge("remedies", len(f.Remedies) <= diagnose.MaxRemedies, r.End,
				"in %v, %s has too many remedies: %q", t, f.Cause, f.Next)
		}
		s.checkComplete(v)
	}
	checkStamps(h, v)
}

// checkComplete checks that a report has a finding for each fault that matters.
func (s scene) checkComplete(v *Verdict) {
	want := func(kind string, id core.NodeID, causes ...string) {
		v.judge(kind, slices.ContainsFunc(s.Findings, func(f diagnose.Finding) bool {
			return slices.Contains(causes, f.Cause) && (id == 0 || slices.Contains(f.Nodes, id))
		}), s.End, "in %v, cluster why has none of %v about node %d: %s", s.Truth, causes, id, s.Text)
	}
	right := s.count(func(n Node) bool { return n.State == Running && n.Clock == 0 })
	_, haveStopsEnded := s.steadyFor(2*SettleTime, s.Span)
	for _, n := range s.Nodes {
		switch {
		case n.State == Stopped && !haveStopsEnded: // it answers until its routes have drained
		case n.State != Running:
			want("nodes that are down", n.ID, "down", "no_quorum", "nobody_answers")
		case s.running() >= s.majority() && (s.mustFail(n.ID) || s.wasUnready(n.ID)):
			want("nodes that are cut off", n.ID, "partition", "one_way")
		}
		if n.State == Running && n.Clock.Abs() >= clockError && 2*right > s.running() {
			want("wrong clocks", n.ID, "clock_skew")
		}
	}
	for _, c := range s.Cuts {
		if s.state(c.From) == Running && s.state(c.To) == Running {
			want("links that are cut", c.From, "partition", "one_way")
		}
	}
	if s.running() < s.majority() {
		want("lost majorities", 0, "no_quorum", "nobody_answers")
	}
	if _, ok := s.steadyFor(s.backupTime(), s.Span); ok && s.BackupsFail && s.IsWhole() {
		want("backups that fail", 0, "backup_fails")
	}
	if n, ok := s.epoch(s.Span); ok && right == len(s.Nodes) {
		if last := s.acks()[n].before(s.Begin); last.stamp().Sub(s.End) > 3*stampError {
			want("logs that are ahead", 0, "log_ahead")
		}
	}
	if s.IsWhole() && len(s.Findings) == 0 {
		v.Judged["reports that nothing is wrong"]++
	}
}

// wasUnready reports whether all probes of a node under this truth have found it not ready.
func (s scene) wasUnready(id core.NodeID) (was bool) {
	for _, p := range s.Probes {
		both := Span{p.Begin, s.End}
		if s.Begin.Before(p.Begin) {
			both = Span{s.Begin, p.End}
		}
		if _, ok := s.steady(both); ok && p.At.ID == id {
			if was = p.Ready != http.StatusOK; !was {
				break
			}
		}
	}
	return was
}

func (t Truth) running() int { return t.count(func(n Node) bool { return n.State == Running }) }

func (t Truth) cutsBetween(a, b core.NodeID) (n int) {
	for _, c := range []Cut{{a, b}, {b, a}} {
		if t.isCut(c.From, c.To) {
			n++
		}
	}
	return n
}

// backupTime is how long the report of scheduled backups may lag behind the truth.
func (h *History) backupTime() time.Duration { return 2*h.BackupEvery + SettleTime }

// wereClocksAhead reports whether the clocks of a majority were ahead before a time. A restore does
// not count as the remedy, because the backup may have been made by such a clock.
func (h *History) wereClocksAhead(before time.Time) bool {
	return h.ever(Span{h.Start, before}, func(t Truth) bool {
		return t.count(func(n Node) bool { return n.Clock > 0 }) >= t.majority()
	})
}

// checkStamps checks that the time of the log is that of the majority, and never goes back.
func checkStamps(h *History, v *Verdict) {
	for _, epoch := range h.acks() {
		for _, a := range epoch {
			if a.Key != "" { // it may be the result of an earlier attempt
				continue
			}
			before, stamp := epoch.before(a.Begin), a.Record.stamp()
			v.judge("times in order", a.Record.Time >= before.Time, a.End,
				"%v is stamped %v before %v", a.Record, before.stamp().Sub(stamp), before)
			t, isSteady := h.steady(a.Span)
			if !h.wereClocksAhead(a.End) {
				v.judge("times not ahead", stamp.Sub(a.End) <= stampError, a.End,
					"%v is stamped %v ahead in %v", a.Record, stamp.Sub(a.End), t)
			}
			behind := t.count(func(n Node) bool { return n.Clock < 0 })
			if isSteady && t.IsWhole() && 2*behind < len(t.Nodes) {
				v.judge("times not behind", a.Begin.Sub(stamp) <= stampError, a.End,
					"%v is stamped %v behind in %v", a.Record, a.Begin.Sub(stamp), t)
			}
		}
	}
}
