package main

// deliveriesSeeds is the test that sends webhooks to whole nodes under faults.
const deliveriesSeeds = "TestDeliveriesSeeds"

// providers breaks what the senders of webhooks and other clients of routes rely on under faults.
var providers = []Mutant{
	{
		Name: "providers: a GET is a stale read", File: "plugins/server/internal/routes/exchange.go",
		Old:  "r.Kind, r.Level = core.RequestQuery, core.Linearizable",
		New:  "r.Kind, r.Level = core.RequestQuery, core.Stale",
		Test: deliveriesSeeds, Package: wholeNodes,
	}, {
		Name: "providers: an unknown outcome is answered as a refusal",
		File: "plugins/server/internal/routes/refusal.go",
		Old:  "case carried == api.No:", New: "case carried != api.Yes:",
		Test: deliveriesSeeds, Package: wholeNodes,
	}, {
		Name: "providers: any signature of the right length is accepted",
		File: "plugins/server/internal/webhook/schemes.go",
		Old:  "hmac.Equal(got, want)", New: "len(got) == len(want)",
		Test: deliveriesSeeds, Package: wholeNodes,
	},
}
