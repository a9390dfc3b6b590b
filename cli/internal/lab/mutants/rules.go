package main

// rules breaks each rule above the core, for the checker of that rule to notice on whole nodes.
var rules = []Mutant{
	{
		Name: "whole: a write with an unknown outcome is reported as refused", Rule: "writes",
		Parts: "whole",
		File:  "transport/api/do.go",
		Old:   "return core.Reply{}, unansweredError{t.err()}",
		New:   "return core.Reply{}, t.err()",
	}, {
		Name: "whole: the API binds the names of a command", Rule: "1 meaning",
		Parts: "whole",
		File:  "transport/api/httpapi/bind.go",
		Old:   "d.Language >= byname.CommandsFrom || d.Language != 0 && isQuery",
		New:   "d.Language != 0 && isQuery",
	}, {
		Name: "whole: a backup believes the node that it asks", Rule: "2 backups",
		Parts: "whole",
		File:  "cli/internal/connect/backup.go",
		Old:   "reply, err = s.client.Do(ctx, client.Request{Kind: core.RequestProbe, Target: endpoint})",
		New:   "reply.Leader = status.Node",
	}, {
		Name: "whole: a scheduled backup does not catch up", Rule: "2 backups",
		Parts: "whole",
		File:  "plugins/server/backups.go",
		Old:   "w, err := (&Node{service: s.replica.Service()}).catchUp(ctx, s.replica.ID(), w)",
		New:   "var err error",
	}, {
		Name: "whole: a stream says alive without a leader", Rule: "3 streams",
		Parts: "whole",
		File:  "transport/api/stall.go",
		Old:   "r.Level, r.MaxStale, r.Local = core.Linearizable, 0, false",
		New:   "r.Level, r.MaxStale, r.Local = core.Stale, 0, false",
	}, {
		Name: "whole: a stream continues in another history", Rule: "3 streams",
		Parts: "whole",
		File:  "transport/api/place.go",
		Old:   "return p.History == 0 || p.History == h.ID ||",
		New:   "return p.History == 0 || h.ID != 0 ||",
	}, {
		Name: "whole: a node that knows a leader is ready", Rule: "4 readiness",
		Parts: "apis,cuts",
		File:  "transport/api/health.go",
		Old:   `g.Unready == "" && g.Role != "removed"`,
		New:   `g.Role != "removed"`,
	}, {
		Name: "whole: a node whose event loop hangs is alive", Rule: "4 readiness",
		Parts: "apis,hangs",
		File:  "transport/api/internal/pulse/pulse.go",
		Old:   "return core.NodeStatus{}, ErrHung",
		New:   "return core.NodeStatus{}, nil",
	}, {
		Name: "whole: a node refuses by whatever state it has", Rule: "5 refusals",
		Parts: "whole",
		File:  "plugins/server/internal/serving/guard/refusal.go",
		Old:   "return status >= http.StatusBadRequest && status <= http.StatusNotFound",
		New:   "return status >= http.StatusBadRequest && status < http.StatusBadRequest",
	}, {
		Name: "whole: a client does not follow the members", Rule: "6 members",
		Parts: "whole",
		File:  "transport/client/members.go",
		Old:   `if m.API == "" || b.reaches(m) {`,
		New:   `if m.API != "" || b.reaches(m) {`,
	}, {
		Name: "whole: a link that is cut one way is no finding", Rule: "7 findings",
		Parts: "whole",
		File:  "transport/api/diagnose/links.go",
		Old:   "return (v.misses(a, b) || v.misses(b, a)) &&",
		New:   "return (v.misses(a, b) && v.misses(b, a)) &&",
	}, {
		Name: "whole: a leader stamps its own clock", Rule: "7 findings",
		Parts: "whole",
		File:  "core/engine/stamp.go",
		Old:   "g.clock.Read(now, g.agreedWall(now, wall))",
		New:   "g.clock.Read(now, wall)",
	}, {
		Name: "whole: a restored machine gives its calls new keys", Rule: "outside calls",
		Parts: "outside-calls",
		File:  "plugins/server/internal/web/outbox/caller.go",
		Old:   "\tc.host.Send(",
		New:   "if _, h := c.host.Leads(); h.After != 0 { request.Key += h.ID.String() }; c.host.Send(",
	}, {
		Name: "whole: a restored machine sends its calls at once", Rule: "outside calls",
		Parts: "outside-calls",
		File:  "plugins/server/internal/web/outbox/caller.go",
		Old:   "(o.History != 0 || o.Made <= h.From)",
		New:   "false",
	}, {
		Name: "whole: a recovery omits the end of the log", Rule: "copies",
		Parts: "outside-calls,machine-recoveries",
		File:  "plugins/server/internal/groups/seeds/state.go",
		Old:   "if err == nil && (e.Kind == core.EntryCommand",
		New:   "if err == nil && (e.Index < 10 || e.Index+20 < last) && (e.Kind == core.EntryCommand",
	},
}
