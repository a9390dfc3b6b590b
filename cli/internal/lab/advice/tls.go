package advice

import (
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// certificate describes the credentials of a host. It is zero without TLS.
type certificate struct {
	expires     time.Time
	isForeign   bool // another authority has signed it
	distrustsUs bool // the host trusts another authority
}

func (c certificate) hasBadTLS() bool {
	hasExpired := !c.expires.IsZero() && time.Now().Add(time.Second).After(c.expires)
	return hasExpired || c.isForeign || c.distrustsUs
}

// tlsPart gives the nodes TLS for peers and clients, and breaks their certificates. A handshake
// checks them by the time of the test, not by the clock of its host.
func (o *operator) tlsPart() whole.Part {
	return whole.Part{
		Name: "tls", Kind: whole.Fault, Odds: 35, Requires: []string{"tally"}, Meets: companions(),
		Needs: []whole.Trait{whole.ExactClocks},
		Configure: func(w *whole.World, c *server.Config) {
			if w.Authority == nil {
				w.Authority = whole.NewAuthority(w.Cluster, "ours")
			}
			if h := o.host(c.ID); h.expires.IsZero() {
				trust(o, h)
				renew(o, h)
			}
			w.Authority.Configure(c)
		},
		Strikes: []whole.Strike{
			o.strike("let a certificate expire", 4, func(o *operator, h *host) bool { return expire(o, h) }),
			o.strike("let all certificates expire", 4, func(o *operator, _ *host) bool {
				return expire(o, o.members()...)
			}),
			o.strike("let a certificate age", 1, age),
			o.strike("use another authority", 3, useOtherAuthority),
		},
	}
}

// certify gives a node a certificate of the cluster's authority.
func certify(o *operator, h *host, lasts time.Duration) {
	o.Authority.Issue(h.Host, lasts)
	h.expires, h.isForeign = time.Now().Add(lasts), false
}

func renew(o *operator, h *host) { certify(o, h, whole.Year) }

func trust(o *operator, h *host) {
	o.Authority.Install(h.Host)
	h.distrustsUs = false
}

func expire(o *operator, victims ...*host) bool {
	o.disrupt(victims[0])
	for _, h := range victims {
		certify(o, h, 2*time.Second)
	}
	for _, h := range victims { // it reads its files for a new connection
		_, _ = o.console.run(o.console.line(asking{endpoints: []*host{h}}, "status", "--timeout=500ms"))
	}
	o.Pass(settleTime)
	return true
}

func age(o *operator, h *host) bool {
	o.begin(h)
	certify(o, h, 24*time.Hour)
	return true
}

// useOtherAuthority restarts a node with a certificate of another authority, or with that authority
// as the one to trust.
func useOtherAuthority(o *operator, h *host) bool {
	o.disrupt(h)
	o.end(h)
	if other := whole.NewAuthority(o.Cluster, "theirs"); o.Rand.IntN(2) == 0 {
		other.Issue(h.Host, whole.Year)
		h.expires, h.isForeign = time.Now().Add(whole.Year), true
	} else {
		other.Install(h.Host)
		h.distrustsUs = true
	}
	if !h.isEmpty {
		o.launch(h)
		o.Pass(time.Second)
		o.reap()
	}
	return true
}
