package linktest

import (
	"testing"

	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// optionalTLS connects a node in the mode optional with one of each mode, in both directions.
func optionalTLS(t *testing.T, open Open) {
	a := authority(t)
	for name, other := range map[string]link.Config{
		"without TLS": {Node: 2},
		"optional":    {Node: 2, TLS: must(t)(a.Node(2)), TLSMode: secure.Optional},
		"required":    {Node: 2, TLS: must(t)(a.Node(2))},
	} {
		t.Run(name, func(t *testing.T) {
			one := start(t, open, link.Config{Node: 1, TLS: must(t)(a.Node(1)), TLSMode: secure.Optional})
			two := start(t, open, other)
			for _, way := range [][2]*node{{one, two}, {two, one}} {
				way[0].sendUntil(t, way[1].target(), "a message arrives", func() bool {
					delivered, _ := way[1].count()
					return delivered > 0
				})
			}
			if !other.TLS.Enabled() {
				one.logged(t, "connecting without it")
			}
		})
	}
}

// noFallback checks that TLS is not given up for a wrong certificate, or in the mode required.
func noFallback(t *testing.T, open Open) {
	a, foreign := authority(t), authority(t)
	for why, c := range map[string]struct {
		mode  secure.Mode
		other link.Config
	}{
		"unknown authority": {secure.Optional,
			link.Config{Node: 2, TLS: must(t)(foreign.Node(2)), TLSMode: secure.Optional}},
		"no answer in TLS": {secure.Required, link.Config{Node: 2}},
	} {
		t.Run(why, func(t *testing.T) {
			one := start(t, open, link.Config{Node: 1, TLS: must(t)(a.Node(1)), TLSMode: c.mode})
			two := start(t, open, c.other)
			one.sendUntil(t, two.target(), "the node is unreachable", func() bool {
				_, unreachable := one.count()
				return unreachable > 0
			})
			if c.other.TLS.Enabled() {
				one.logged(t, why)
			}
			two.nothingDelivered(t)
		})
	}
}
