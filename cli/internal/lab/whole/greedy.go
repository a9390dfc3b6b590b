package whole

import (
	"context"
	"crypto/ed25519"
	_ "embed" // for greedyScript
	"encoding/base64"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/front"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

//go:embed greedy.lua
var greedyScript string

const (
	// shrunk divides the limits of keys and sessions: to 976 keys and 64 sessions, with 256 KiB each.
	shrunk = 1024
	// fewConnections is the limit of a port for a user who takes connections.
	fewConnections = 200
	// littleMemory is the memory for clients beside a user who takes that, in bytes.
	littleMemory = 8 << 20
	// loginAddr is where the issuer of the end users listens.
	loginAddr = "127.0.5.1:80"
	// recoveryTime is how long after a fault requests may still fail.
	recoveryTime = 4 * time.Second
)

// greed is what a seed draws for its greedy user.
type greed struct {
	way       way
	shrink    int // the divisor of the limits of keys and sessions
	nodes     int
	isEndUser bool
	hasFault  bool
}

// greedyWorld is a world with access control, in which one user takes as much as possible.
type greedyWorld struct {
	*world
	greed
	judge    greedJudge
	signer   ed25519.PrivateKey
	root     string   // the token of the admin
	machines []string // with core.DefaultMachine
	greedy   route
	budgets  []*core.Budget // of all processes so far
	running  sync.WaitGroup // the goroutines of the greedy user
}

// RunGreedySeed is RunSeed for a greedy user beside modest ones. Consecutive seeds take the ways in
// turn.
func RunGreedySeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 4701))
	return runGreedy(t, seed, log, greed{
		way: ways[seed%uint64(len(ways))], shrink: shrunk, nodes: 3, isEndUser: r.IntN(2) == 0,
		hasFault: r.IntN(3) == 0,
	})
}

func runGreedy(t *testing.T, seed uint64, log slog.Handler, g greed) Result {
	r := rand.New(rand.NewPCG(seed, 4702))
	w := &greedyWorld{greed: g, world: &world{r: r, faults: map[string]int{g.way.name: 1}}}
	w.snapshots = pick(r, 0, 100)
	if g.shrink == 1 {
		w.snapshots = 0
	}
	w.signer = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	o := Options{
		Nodes: g.nodes, Seed: seed, Script: greedyScript, Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond), SocketBytes: 32 << 10,
		AdjustGateway: func(c *front.Config) {
			c.Connections, c.Budget = g.way.connections, w.newBudget()
		},
	}
	return w.run(t, o, func(result *Result) {
		defer w.serveKeys()()
		w.judge.begin()
		w.play(w.setUpUsers())
		result.Verdicts = w.judge.verdicts()
	})
}

func (w *greedyWorld) adjust(c *server.Config) {
	w.world.adjust(c)
	c.Development.ShrinkTables, c.APIConnections = w.shrink, w.way.connections
	c.Development.Budget = w.newBudget()
	openRoutes(c)
	c.Issuers = map[string]server.Issuer{"app": {
		URL: "http://" + loginAddr, KeysURL: "http://" + loginAddr, Audience: "counts", Dial: c.DialAPI,
	}}
}

// newBudget returns the memory for the clients of a process that starts.
func (w *greedyWorld) newBudget() *core.Budget {
	w.budgets = append(w.budgets, core.NewBudget(w.way.budgetBytes))
	return w.budgets[len(w.budgets)-1]
}

// serveKeys publishes the key of the issuer until stop is called.
func (w *greedyWorld) serveKeys() (stop func()) {
	process := w.Network.Start(netip.MustParseAddrPort(loginAddr).Addr())
	listener, err := process.Listen("tcp", loginAddr)
	w.check(err)
	x := base64.RawURLEncoding.EncodeToString(w.signer.Public().(ed25519.PublicKey))
	keys := func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(out, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":%q}]}`, x)
	}
	go func() { _ = http.Serve(listener, http.HandlerFunc(keys)) }() // ended by stop
	return process.Kill
}

// sign returns the token of an end user. It outlasts the keys.
func (w *greedyWorld) sign(subject string) string {
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + encode(fmt.Appendf(nil,
		`{"iss":"http://%s","aud":"counts","sub":%q,"exp":%d}`, loginAddr, subject,
		time.Now().Add(3*time.Hour).Unix()))
	return text + "." + encode(ed25519.Sign(w.signer, []byte(text)))
}

// setUpUsers creates the machines and the users, and draws who uses what.
func (w *greedyWorld) setUpUsers() (users []*modest) {
	for _, id := range w.ids() {
		w.awaitVoter(id)
	}
	w.machines = []string{core.DefaultMachine, "a"}[:1+w.r.IntN(2)]
	if w.way.isEverywhere {
		w.machines = []string{core.DefaultMachine, "a", "b"}
	}
	for _, name := range w.machines[1:] {
		w.CreateMachine(name, greedyScript, w.nodes)
	}
	write := access.Grant{Role: access.Write, Machine: "*"}
	w.root = w.addUser("root", access.Grant{Role: access.Admin})
	w.addUser("app", write)
	tokens := []string{w.addUser("ann", write), w.sign("eve"), w.addUser("cy", write), w.sign("flo")}
	greedy := w.addUser("bob", write)
	if w.isEndUser = w.isEndUser || w.way.takesTime; w.isEndUser {
		greedy = w.sign("bob")
	}
	w.changeAccess(access.Change{Op: access.Enable})
	w.Pass(2 * time.Second)

	place := func() string { return pick(w.r, GatewayAddr, w.Host(pick(w.r, w.ids()...)).API) }
	w.greedy = newRoute(pick(w.r, w.way.protocols...), place(), pick(w.r, w.machines...), greedy)
	fmt.Fprintf(&w.story, "seed %d: the greedy user takes %s %v; end user %t, machines %v\n",
		w.options.Seed, w.way.name, w.greedy, w.isEndUser, w.machines)
	for i, n := range w.r.Perm(len(allProtocols)) {
		at, machine := w.greedy.address, w.greedy.machine
		if i == 3 {
			at, machine = place(), pick(w.r, w.machines...)
		}
		users = append(users, &modest{w: w, route: newRoute(allProtocols[n], at, machine, tokens[i])})
	}
	return users
}

// addUser adds a user, and returns a token.
func (w *greedyWorld) addUser(name string, g access.Grant) string {
	secret, token := access.NewToken(name, 0)
	w.changeAccess(access.Change{Op: access.AddUser, User: name, Grants: []access.Grant{g}})
	w.changeAccess(access.Change{Op: access.CreateToken, User: name, Token: &token})
	return secret
}

func (w *greedyWorld) changeAccess(c access.Change) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, err := w.Host(1).Do(ctx, core.Request{
		Kind: core.RequestAccess, Data: access.Encode(access.Request{Change: &c}),
	})
	w.check(err)
}

// play lets the modest users work before and beside the greedy one, and then checks what they keep.
func (w *greedyWorld) play(users []*modest) {
	round := func() {
		var all sync.WaitGroup
		for _, u := range users {
			all.Go(u.work) // ends by its timeouts
		}
		all.Wait()
		w.checkMemory()
	}
	round()
	for _, u := range users {
		u.openSession()
	}
	ctx, stop := context.WithCancel(context.Background())
	defer w.running.Wait()
	defer stop()
	w.way.begin(w, ctx)
	for i := range 6 {
		w.Pass(w.between(300*time.Millisecond, time.Second))
		if i == 2 && w.hasFault {
			w.fail(round)
		}
		round()
	}
	stop()
	w.running.Wait()
	for _, u := range users {
		u.checkKept()
	}
	w.checkComingBack()
	w.checkRelease()
}

// fail kills or isolates a node while work runs.
func (w *greedyWorld) fail(work func()) {
	w.judge.excuse(true)
	h, fault := w.Host(w.shuffled()[0]), pick(w.r, "kill one", "isolate one")
	w.faults[fault]++
	fmt.Fprintf(&w.story, "%8.3fs  %s: node %d\n", w.judge.seconds(), fault, h.ID)
	if fault == "kill one" {
		h.Kill()
	} else {
		for _, id := range w.ids() {
			w.Cut(h.IP, w.Host(id).IP)
			w.Cut(w.Host(id).IP, h.IP)
		}
	}
	work()
	w.Heal()
	if h.Node == nil {
		h.Start()
	}
	w.Pass(recoveryTime)
	w.judge.excuse(false)
}
