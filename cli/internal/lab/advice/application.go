package advice

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// unwelcome is the text of the one call that the service fails.
	unwelcome = "unwelcome"
	// crashesInARow is the number of crashes that make a finding.
	crashesInARow = 5
	issuerURL     = "http://" + issuerAddr
)

// application is what surrounds the machines of tally: their script, the service that they call,
// the issuer of their end users, and the sender of their webhook.
type application struct {
	*fleet
	tally     *tally
	isServing bool

	isServiceDown, failsOneCall, isIssuerDown atomic.Bool
	hasIssuerFailed                           bool // since the last cure

	version    int    // of the newest script
	flawed     string // the machine whose function check crashes; empty: none
	wasFlawed  bool   // since the last cure
	hasCrashed bool   // in the last calls of use, each time

	receiver   *host // of the deliveries of the webhook; nil: none are sent
	deliveries int   // how many were sent
	routeFails bool  // the script refuses them
}

func (o *operator) outagesPart() whole.Part {
	return whole.Part{
		Name: "outages", Kind: whole.Command, Odds: 12, Requires: []string{"tally"},
		Strikes: []whole.Strike{
			o.strike("stop the service", 1, stopService),
			o.strike("fail one call", 2, failOneCall),
			o.strike("stop the issuer", 1, stopIssuer),
		},
	}
}

func (a *application) configure(_ *whole.World, c *server.Config) {
	a.serve()
	whole.AddService(c, "sink", server.Service{
		URL: "http://" + serviceAddr, Machines: a.tally.machines,
	})
	if a.hasIssuer() {
		if c.Issuers == nil {
			c.Issuers = map[string]server.Issuer{}
		}
		c.Issuers["tally"] = server.Issuer{URL: issuerURL, Audience: "tally", Dial: c.DialAPI}
	}
}

// hasIssuer reports whether the nodes have an issuer. That needs access control.
func (a *application) hasIssuer() bool { return a.Has("outages") && a.Has("access") }

// serve starts the service and the issuer, unless they run. Nodes need the issuer when they start.
func (a *application) serve() {
	if !a.isServing {
		a.isServing = true
		a.Cleanup(a.Serve(serviceAddr, http.HandlerFunc(a.answerCall)))
		a.Cleanup(a.Serve(issuerAddr, http.HandlerFunc(a.publishKeys)))
	}
}

func (a *application) answerCall(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // if the node has ended, nobody reads the answer
	if a.isServiceDown.Load() || a.failsOneCall.Load() && strings.Contains(string(body), unwelcome) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

// publishKeys answers with one document for both discovery and the keys. The key is that of RFC
// 8037.
func (a *application) publishKeys(w http.ResponseWriter, _ *http.Request) {
	if a.isIssuerDown.Load() {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q,"keys":[{"kty":"OKP","crv":"Ed25519","kid":"a",`+
		`"x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`, issuerURL, issuerURL+"/keys")
}

// repair repairs the service and the issuer, and the secret of the webhook on a host.
func (a *application) repair(h *host) {
	a.setSecret(h, senderSecret)
	a.isServiceDown.Store(false)
	a.failsOneCall.Store(false)
	a.isIssuerDown.Store(false)
}

// canCallOut is isIntact, and all nodes have the service too.
func (a *application) canCallOut() bool {
	return a.isIntact() &&
		!slices.ContainsFunc(a.known(), func(h *host) bool { return h.lacksService })
}

// push writes a script as the next version, and returns the words of the command that pushes it.
func (a *application) push(machine, script string) []string {
	a.version = max(a.version, 1) + 1
	path := filepath.Join(a.Dir, "tally.lua")
	fields := fmt.Sprint("version = ", a.version)
	hasLists := func(h *host) bool { return h.Group().FeatureLevel >= core.LevelLanguage13 }
	if slices.ContainsFunc(a.running(), hasLists) {
		fields += ", migrations = {}" // the machine may skip versions
	}
	script = strings.Replace(script, "version = 1", fields, 1)
	a.Check(os.WriteFile(path, []byte(script), 0o600))
	return []string{"script", "push", path, "--on-machine", machine}
}

// mustPush pushes a script to an intact cluster. Each attempt has a new version, since the reply to
// an earlier one may be lost.
func (a *application) mustPush(machine, script string) {
	a.Await("push to "+machine, func() error {
		_, err := a.Try(strings.Join(a.push(machine, script), " "))
		return err
	})
}

// scriptOf returns the correct script of a machine.
func (a *application) scriptOf(machine string) string {
	if machine == replicated {
		return a.tally.placed[0].Script
	}
	return a.tally.source
}

// use does what the clients keep doing during a cure: they call the function that crashes, and
// send deliveries.
func (a *application) use(isFirst bool) {
	running := a.running()
	a.hasCrashed = a.flawed != "" && len(running) > 0
	for i := 0; i < crashesInARow && a.hasCrashed; i++ {
		_, err := running[0].call(a.flawed, "check", 100*time.Millisecond)
		f, ok := errors.AsType[*core.Failure](err)
		a.hasCrashed = ok && strings.Contains(f.Message, "arithmetic")
	}
	a.Pass(100 * time.Millisecond) // for the other replicas
	if a.receiver != nil && !isFirst {
		a.deliver(a.receiver, senderSecret)
	}
}

// fixScript pushes a correct script to the machine that has the flaw.
func fixScript(o *operator, _ diagnose.Step) error {
	a := o.app
	if a.flawed == "" && !a.routeFails {
		return errors.New("no script has a flaw")
	}
	name := a.flawed
	if a.routeFails {
		name = replicated
	}
	y := asking{endpoints: o.known(), hasToken: true}
	words := append(a.push(name, a.scriptOf(name)), "--timeout=1s")
	_, err := o.console.run(o.console.line(y, words...))
	if err == nil && name == a.flawed {
		a.flawed, a.hasCrashed = "", false
	}
	a.routeFails = a.routeFails && err != nil
	return err
}

// pushFlaw gives a machine a function that crashes.
func pushFlaw(o *operator, h *host) bool {
	a := o.app
	if !a.canCallOut() || a.flawed != "" {
		return false
	}
	o.begin(h)
	a.flawed, a.wasFlawed = whole.Pick(o.World, o.tally.machines...), true
	a.mustPush(a.flawed, strings.Replace(a.scriptOf(a.flawed), "return true", "return nil + 1", 1))
	return true
}

// notify has a machine call the service. It may fail, as there may be an election.
func notify(h *host, machine, text string) { _, _ = h.call(machine, "notify", settleTime, text) }

func stopService(o *operator, h *host) bool {
	if !o.app.canCallOut() {
		return false
	}
	o.begin(h)
	o.app.isServiceDown.Store(true)
	notify(h, whole.Pick(o.World, o.tally.machines...), "hello")
	o.Pass(11 * time.Second)
	return true
}

// failOneCall has the service fail one call for a while, and answer the others.
func failOneCall(o *operator, h *host) bool {
	if !o.app.canCallOut() {
		return false
	}
	o.begin(h)
	o.app.failsOneCall.Store(true)
	name := whole.Pick(o.World, o.tally.machines...)
	for _, text := range []string{unwelcome, "hello", "hello", "hello"} {
		notify(h, name, text)
		o.Pass(3 * time.Second)
	}
	return true
}

// stopIssuer restarts a node, so that it forgets the keys, while the issuer fails.
func stopIssuer(o *operator, h *host) bool {
	if !o.app.hasIssuer() || !o.answers(h) {
		return false
	}
	o.begin(h)
	o.app.isIssuerDown.Store(true)
	o.app.hasIssuerFailed = true
	o.reboot(h)
	return true
}
