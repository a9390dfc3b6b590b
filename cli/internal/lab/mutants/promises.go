package main

// promises breaks what the manual promises of swaps, rows, ordered sessions and sign-ups.
var promises = []Mutant{
	{
		Name: "swaps: a client gives up at a node that restarts",
		File: "transport/client/task.go", Parts: "transport-swaps", Rule: "swap",
		Old: "final, reason := c.isFinal(t, e, err); final {",
		New: "final, reason := c.isFinal(t, e, err); final || t.window != nil {",
	}, {
		Name: "swaps: every address belongs to the first transport",
		File: "transport/multi/multi.go", Test: "TestAddressNamesTheTransport",
		Package: "transport/multi",
		Old:     "cmp.Or(name, t.names[0])",
		New:     "cmp.Or(t.names[0], name)",
	}, {
		Name: "swaps: a spare dials without TLS",
		File: "transport/link/tls.go", Test: "TestNoSpareIsAWayAroundTLS",
		Package: "transport/link",
		Old:     "t.dial(ctx, to, t.identity != nil)",
		New:     "t.dial(ctx, to, t.identity != nil && to.attempt.name == \"\")",
	}, {
		Name:    "swaps: discovery follows a member by the transport that it advertises",
		File:    "plugins/server/internal/members/discovery/addresses.go",
		Test:    "TestAddressKeepsItsTransport",
		Package: "plugins/server/internal/members/discovery",
		Old:     "by := cmp.Or(name, sender.first())",
		New:     "by := a.first()",
	}, {
		Name: "documents: a row that does not fit is stored",
		File: "scripting/internal/language/checked.go", Parts: "documents", Rule: "checked rows",
		Old: "if misfit != nil {\n\t\ts.lost = nil",
		New: "if misfit != nil && number < 0 {\n\t\ts.lost = nil",
	}, {
		Name: "documents: a row that is stored back loses its nulls",
		File: "scripting/internal/language/nulls.go", Parts: "documents", Rule: "kept nulls",
		Old: "return !s.skipsNulls && t.Meta() == nil",
		New: "return !s.skipsNulls && t.Meta() == nil && s.target == 0",
	}, {
		Name: "order: a batch does not wait for the command that it names",
		File: "transport/api/httpapi/batch.go", Parts: "ordered", Rule: "order",
		Old: "b.chain(first.after)",
		New: "b.chain(0)",
	}, {
		Name: "sign-ups: every caller has created the machine",
		File: "plugins/server/internal/groups/machines/provision.go", Parts: "sign-ups",
		Rule: "sign-ups",
		Old:  "Changed: isOwn}",
		New:  "Changed: true}",
	}, {
		Name: "sign-ups: a tenant lacks the size limit of its template",
		File: "plugins/server/internal/groups/machines/provision.go", Parts: "sign-ups,size-limit",
		Rule: "sign-ups",
		Old:  "cmp.Or(a.MaxSize, &t.maxSize)",
		New:  "cmp.Or(a.MaxSize, nil)",
	},
}
