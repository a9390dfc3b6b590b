package whole

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// This file has the faults of routes and webhooks. They strike alone, in an episode of their own.

// senderSecret is the secret with which the sender of the webhook signs.
const senderSecret = "right"

// routeSettings are the faults in a node's configuration of routes.
type routeSettings struct {
	isClosed     bool
	lacksWebhook bool
	shop         string // the machine for the host shop.test; empty: hosts is not set
}

// routeMishaps are the faults, and the finding that each must raise.
var routeMishaps = []struct {
	name, cause string
	strike      func(w *advisedWorld, s *site)
}{
	{"forget the webhook", "webhook_missing", setRoutes(routeSettings{lacksWebhook: true})},
	{"give a host to a machine", "hosts_differ", setRoutes(routeSettings{shop: "one"})},
	{"give a host to no machine", "routes_unserved", setRoutes(routeSettings{shop: "none"})},
	{"close all ports for routes", "routes_unserved", func(w *advisedWorld, _ *site) {
		for _, s := range w.members() {
			setRoutes(routeSettings{isClosed: true})(w, s)
		}
	}},
	{"change a secret", "webhook_fails", func(w *advisedWorld, s *site) {
		w.setSecret(s, "wrong")
		w.keepDelivering(s, senderSecret)
	}},
	{"push a route that fails", "webhook_refused", func(w *advisedWorld, s *site) {
		w.routeFails = true
		w.must(w.push(core.DefaultMachine, withRoute(`fail("no", "never")`))...)
		w.keepDelivering(s, senderSecret)
	}},
	{"let a stranger send requests", "", func(w *advisedWorld, s *site) {
		w.deliver(pick(w.r, w.members()...), senderSecret)
		w.keepDelivering(s, "")
	}},
}

func setRoutes(r routeSettings) func(*advisedWorld, *site) {
	return func(w *advisedWorld, s *site) {
		s.routes = r
		w.reboot(s)
		w.Pass(settleTime)
	}
}

// withRoute returns tally with a webhook.
func withRoute(body string) string {
	return strings.Replace(tally, "commands =", `routes = { ["POST /pay"] = { webhook = "pay", `+
		`run = function() `+body+` end } }, commands =`, 1)
}

// routesEpisode gives the default machine a webhook, and has the operator cure one fault of it.
func (w *advisedWorld) routesEpisode() {
	w.must(w.push(core.DefaultMachine, withRoute(""))...)
	m := pick(w.r, routeMishaps...)
	w.episodeOf(func() {
		w.receiver = pick(w.r, w.members()...)
		w.Faults[m.name]++
		w.tell("FAULT %s: node %d", m.name, w.receiver.ID)
		m.strike(w, w.receiver)
	})
	switch {
	case w.Violations != nil:
	case m.cause != "" && w.Raised[m.cause] == 0:
		w.violate(ruleCured, "nothing is said to be wrong, but %s was due", m.cause)
	case w.deliver(w.receiver, senderSecret) != http.StatusNoContent:
		w.violate(ruleCured, "nothing is said to be wrong, but node %d refuses a delivery", w.receiver.ID)
	}
}

// configureRoutes gives a node the port and the webhook.
func (w *advisedWorld) configureRoutes(c *server.Config, s *site) {
	if !s.routes.isClosed {
		c.Routes.Listen = routesAddr(s.ID)
	}
	if s.routes.shop != "" {
		c.Routes.Hosts = map[string]string{"shop.test": s.routes.shop}
	}
	if !s.routes.lacksWebhook {
		c.Webhooks = map[string]server.Webhook{
			"pay": {Scheme: "body", Header: "x-mac", SecretFile: w.secretFile(s)},
		}
	}
}

func (w *advisedWorld) secretFile(s *site) string {
	return filepath.Join(w.Dir, fmt.Sprint("secret", s.ID))
}

func (w *advisedWorld) setSecret(s *site, secret string) {
	s.secret = secret
	w.check(os.WriteFile(w.secretFile(s), []byte(secret), 0o600))
}

// keepDelivering sends enough requests for a finding.
func (w *advisedWorld) keepDelivering(s *site, secret string) {
	for range 3 {
		w.Pass(6 * time.Second)
		w.deliver(s, secret)
	}
}

// deliver sends a new delivery, which is unsigned without a secret. It returns the status, or zero.
func (w *advisedWorld) deliver(s *site, secret string) int {
	w.deliveries++
	body := fmt.Sprint(w.deliveries)
	request, err := http.NewRequest("POST", "http://"+routesAddr(s.ID)+"/pay", strings.NewReader(body))
	w.check(err)
	if secret != "" {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(body))
		request.Header.Set("X-Mac", hex.EncodeToString(mac.Sum(nil)))
	}
	response, err := (&http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return w.Dial(ctx, address)
		},
	}).RoundTrip(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}
