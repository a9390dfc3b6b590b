package main

// providers breaks what the senders of webhooks and other clients of routes rely on under faults.
var providers = []Mutant{
	{
		Name:  "providers: a GET is a stale read",
		File:  "plugins/server/internal/web/routes/exchange.go",
		Old:   "r.Kind, r.Level = core.RequestQuery, core.Linearizable",
		New:   "r.Kind, r.Level = core.RequestQuery, core.Stale",
		Parts: "providers", Rule: "routes",
	}, {
		Name: "providers: an unknown outcome is answered as a refusal",
		File: "plugins/server/internal/web/routes/refusal.go",
		Old:  "case carried == api.No:", New: "case carried != api.Yes:",
		Parts: "providers", Rule: "deliveries",
	}, {
		Name: "providers: any signature of the right length is accepted",
		File: "plugins/server/internal/web/webhook/schemes.go",
		Old:  "hmac.Equal(got, want)", New: "len(got) == len(want)",
		Parts: "providers", Rule: "signatures",
	}, {
		Name: "providers: a route ignores an idempotency key",
		File: "plugins/server/internal/web/routes/exchange.go",
		Old:  "!= nil && m.TakesKeys() {", New: "!= nil && false {",
		Parts: "providers", Rule: "deliveries",
	},
}
