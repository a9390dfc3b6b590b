package advice

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const (
	// senderSecret is the secret with which the sender of the webhook signs.
	senderSecret = "right"
	// noMachine is the name of no machine.
	noMachine = "tally-none"
)

// webhookPart gives the machine with three replicas a webhook. Each of its faults strikes alone.
func (o *operator) webhookPart() whole.Part {
	strike := func(name, cause string, f func(*operator, *host)) whole.Strike {
		return o.alone(name, 1, cause, func(o *operator, h *host) bool {
			o.begin(h)
			o.app.receiver = h
			f(o, h)
			return true
		})
	}
	return whole.Part{
		Name: "webhook-mistakes", Kind: whole.Command, Odds: 14, Requires: []string{"tally"},
		Needs: []whole.Trait{whole.ExactClocks},
		Prepare: func(*whole.World) {
			o.tally.placed[0].Script, o.tally.placed[0].HasRoutes = withRoute(""), true
		},
		Configure: o.app.configureWebhook,
		Strikes: []whole.Strike{
			strike("forget the webhook", "webhook_missing", restartWith(settings{lacksWebhook: true})),
			strike("give a host to another machine", "hosts_differ",
				restartWith(settings{routesTo: single})),
			strike("give a host to no machine", "routes_unserved",
				restartWith(settings{routesTo: noMachine})),
			strike("close all ports for routes", "routes_unserved", closeRoutes),
			strike("change a secret", "webhook_fails", changeSecret),
			strike("push a route that fails", "webhook_refused", pushFailingRoute),
			strike("let a stranger send requests", "", sendUnsigned),
		},
	}
}

// withRoute returns the script of tally with a webhook.
func withRoute(body string) string {
	return strings.Replace(tallyScript, "commands =", `routes = { ["POST /pay"] = { `+
		`webhook = "tally", run = function() `+body+` end } }, commands =`, 1)
}

func (a *application) configureWebhook(_ *whole.World, c *server.Config) {
	h := a.host(c.ID)
	if h.secret == "" {
		a.setSecret(h, senderSecret)
	}
	if !h.lacksWebhook {
		c.Webhooks["tally"] = server.Webhook{
			Scheme: "body", Header: "x-mac", IDHeader: "none", SecretFile: a.secretFile(h),
			Machines: []string{"*"},
		}
	}
	if h.routesTo != "" {
		c.Routes.Hosts[rules.HostOf(replicated)] = h.routesTo
	}
	if h.lacksRoutes {
		c.Routes = server.Routes{}
	}
}

func restartWith(s settings) func(*operator, *host) {
	return func(o *operator, h *host) {
		h.settings = s
		o.reboot(h)
		o.Pass(settleTime)
	}
}

func closeRoutes(o *operator, _ *host) {
	for _, h := range o.members() {
		restartWith(settings{lacksRoutes: true})(o, h)
	}
}

func changeSecret(o *operator, h *host) {
	o.app.setSecret(h, "wrong")
	o.app.keepDelivering(h, senderSecret)
}

func pushFailingRoute(o *operator, h *host) {
	o.app.routeFails = true
	o.app.mustPush(replicated, withRoute(`fail("no", "never")`))
	o.app.keepDelivering(h, senderSecret)
}

func sendUnsigned(o *operator, h *host) {
	o.app.deliver(whole.Pick(o.World, o.members()...), senderSecret)
	o.app.keepDelivering(h, "")
}

func (a *application) secretFile(h *host) string {
	return filepath.Join(a.Dir, fmt.Sprint("tally-secret", h.ID))
}

func (a *application) setSecret(h *host, secret string) {
	if h.secret != secret {
		h.secret = secret
		a.Check(os.WriteFile(a.secretFile(h), []byte(secret), 0o600))
	}
}

// keepDelivering sends enough requests for a finding.
func (a *application) keepDelivering(h *host, secret string) {
	for range 3 {
		a.Pass(6 * time.Second)
		a.deliver(h, secret)
	}
}

// deliver sends a new delivery, which is unsigned without a secret. It returns the status, or zero.
func (a *application) deliver(h *host, secret string) int {
	a.deliveries++
	body := fmt.Sprint(a.deliveries)
	request, err := http.NewRequest("POST", "http://"+h.Routes+"/pay", strings.NewReader(body))
	a.Check(err)
	request.Host = rules.HostOf(replicated)
	if secret != "" {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(body))
		request.Header.Set("X-Mac", hex.EncodeToString(mac.Sum(nil)))
	}
	status, _, _ := send(a.Dial, request) // the port may be closed
	return status
}

// checkDelivery ends the deliveries of a cure, of which the last must succeed.
func (a *application) checkDelivery() {
	if h := a.receiver; h != nil {
		a.receiver = nil
		status := a.deliver(h, senderSecret)
		a.demand(ruleCured, "deliveries", status == http.StatusNoContent,
			"nothing is said to be wrong, but node %d answers a delivery with %d", h.ID, status)
	}
}
