//go:build sdk

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

const (
	endUsers       = 49       // and the leaver, who has a token of Tidelock
	leaver         = "leaver" // the user who is revoked
	resultsBetween = 150      // two events of a round
)

var signed = journal{Machine: "shop", Writer: "signed"}

// userDrivers are the programs that call for many users with one client.
var userDrivers = map[string][]string{
	"python":  {python(), "-u", "many_users.py", "threads"},
	"asyncio": {python(), "-u", "many_users.py", "asyncio"},
	"node":    {"node", "--no-warnings", "many-users.mjs"},
}

// caller is a thread, task or loop of a driver. A quarter of its calls begin with the token Brief,
// which may have expired. In every other case the token function returns Lasting. So no call has an
// expired token twice, which would end the call.
type caller struct{ User, Tenant, Brief, Lasting string }

// usersRun has a cluster, and a driver that calls one of its machines through a network.
type usersRun struct {
	app
	t                   *testing.T
	issuer, leaverToken string
	network             network
	traffic             traffic
	driver              *driver
	calls               []signedCall
	kills               int
	revokedAt           int // the length of the journal when the revocation was confirmed
}

// TestSDKKeepsUsersApartOnAFaultyNetwork has 50 users in one client. Each command is applied once,
// in order and as its caller, and each answer reaches its caller. Meanwhile tokens expire, calls
// are cancelled, leaders are killed, a user is revoked and sessions are closed. At last the proxies
// refuse shared requests.
func TestSDKKeepsUsersApartOnAFaultyNetwork(t *testing.T) {
	eachClient(t, func(t *testing.T, client string) {
		r := newUsersRun(t, client)
		r.round(func() {
			r.killLeader()
			r.awaitMore("answers to expired tokens", &r.traffic.expired, endUsers)
		})
		r.round(func() {
			r.revoke()
			r.awaitMore("refusals of the revoked user", &r.traffic.forbidden, 5)
			r.killLeader()
		})
		r.checkSharing()
		r.round(func() {
			r.closeSessions()
			r.demandAuthorization()
		}, expiredSession, "Refused session_expired")
		refusals := r.traffic.refusals()
		r.round(func() {})
		for i, n := range r.traffic.refusals() {
			if refusals[i] > 0 && n > refusals[i] {
				t.Errorf("proxy %d has refused shared requests, and then got %d more", i, n-refusals[i])
			}
		}
		r.driver.in.Close()
		r.driver.expect("closed")
		r.network.copies.Wait()

		r.logSummary()
		if err := checkSignatures(r.journal(), r.calls, r.revokedAt); err != nil {
			t.Error(err)
		}
	})
}

func newUsersRun(t *testing.T, client string) *usersRun {
	r := &usersRun{t: t, issuer: startClaimSigner(t)}
	config := fileWith(t, "node.ini", fmt.Sprintf(
		"[issuer.app]\nurl = %s\nkeys_url = %[1]s\naudience = shop\nclaims = tenant\n", r.issuer))
	r.Cluster = programs.Cluster(t, 3, "--config", config,
		"--heartbeat", "50ms", "--election", "400ms")
	r.Leader(t)
	r.becomeAdmin(t)
	r.says(t, "machine create shop --script "+journalScript(t), exit.OK, "OK")
	for _, user := range []string{"app", leaver} {
		r.says(t, "user add "+user+" --no-password", exit.OK, "OK")
		r.says(t, "role grant "+user+" write --on-machine shop", exit.OK, "OK")
	}
	r.leaverToken = strings.TrimSpace(r.says(t, "token create "+leaver, exit.OK, "tl."))
	r.says(t, "access enable", exit.OK, "OK")
	gateway := r.startGateway(t)
	for _, n := range r.Nodes() {
		node := "http://" + n.API
		r.urls = append(r.urls, r.traffic.proxy(t, r.network.handler(t, node, node, gateway)))
	}
	r.driver = startDriver(t, append(userDrivers[client], strings.Join(r.urls, ","), signed.Machine))
	return r
}

// round makes the callers work while something happens, and then pause. Their calls may end with
// the allowed errors.
func (r *usersRun) round(happen func(), allowed ...string) {
	if err := json.NewEncoder(r.driver.in).Encode(r.callers()); err != nil {
		r.t.Fatal(err)
	}
	r.driver.expect("calling")
	r.awaitResults()
	happen()
	r.awaitResults()
	fmt.Fprintln(r.driver.in, "pause")
	var calls []signedCall
	if line := r.driver.next(); json.Unmarshal([]byte(line), &calls) != nil {
		r.t.Fatalf("got %s, want outcomes\n%s", line, r.driver.rest())
	}
	for _, c := range calls {
		isRevoked := c.User == leaver && r.revokedAt > 0
		if !c.hasExpectedOutcome(isRevoked) && !slices.Contains(allowed, c.Error) {
			r.t.Fatalf("after %d kills: %+v", r.kills, c)
		}
	}
	r.calls = append(r.calls, calls...)
}

// callers returns the callers of a round, whose brief tokens expire within 2 s. Every fifth end
// user has a second caller in the same tenant, and a third in another.
func (r *usersRun) callers() []caller {
	all := []caller{{User: leaver, Brief: r.leaverToken, Lasting: r.leaverToken}}
	for i := range endUsers {
		subject, tenants := fmt.Sprint("user", i), []string{"acme"}
		if i%5 == 0 {
			tenants = []string{"acme", "acme", "other"}
		}
		for _, tenant := range tenants {
			life := time.Duration(1+rand.IntN(2)) * time.Second
			all = append(all, caller{
				"app:" + subject, tenant, r.sign(subject, tenant, life), r.sign(subject, tenant, time.Hour),
			})
		}
	}
	return all
}

func (r *usersRun) sign(subject, tenant string, life time.Duration) string {
	claims := fmt.Sprintf(`{"iss":%q,"aud":"shop","sub":%q,"tenant":%q,"exp":%d}`,
		r.issuer, subject, tenant, time.Now().Add(life).Unix())
	response, err := http.Post(r.issuer, "application/json", strings.NewReader(claims))
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()
	token, err := io.ReadAll(response.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(token)
}

func (r *usersRun) killLeader() {
	leader := r.nodes[rand.IntN(len(r.nodes))]
	r.moveLeader(r.t, signed.Machine, leader.ID)
	r.awaitResults()
	leader.Kill(r.t)
	r.kills++
	r.awaitResults()
	leader.Restart(r.t)
}

// revoke repeats the command while it fails with access-pending.
func (r *usersRun) revoke() {
	Eventually(r.t, "the revocation", func() bool {
		o := r.Client(r.t, "role", "revoke", leaver, "write", "--on-machine", signed.Machine)
		return o.Code == exit.OK || strings.Contains(o.Err, "not_found")
	})
	r.revokedAt = len(r.journal())
}

func (r *usersRun) checkSharing() {
	if shared, all := r.traffic.sharedResults.Load(), r.traffic.results.Load(); shared < all/4 {
		r.t.Fatalf("%d of %d results have come by shared requests, want a quarter", shared, all)
	}
}

func (r *usersRun) closeSessions() {
	r.network.setClosing(true)
	defer r.network.setClosing(false)
	r.awaitMore("closes of sessions", &r.network.closed, 3)
}

func (r *usersRun) demandAuthorization() {
	r.traffic.needsAuthorization.Store(true)
	Eventually(r.t, "a refused request", func() bool { return slices.Max(r.traffic.refusals()) > 0 })
}

func (r *usersRun) awaitResults() { r.awaitMore("results", &r.traffic.results, resultsBetween) }

func (r *usersRun) awaitMore(what string, count *atomic.Int64, more int64) {
	goal := count.Load() + more
	Eventually(r.t, what, func() bool { return count.Load() >= goal })
}

func (r *usersRun) journal() []signedEntry {
	return readJournal[signedEntry](r.t, signed, r.Node(1), os.Getenv("RAFT_TOKEN"))
}

func (r *usersRun) logSummary() {
	counts := map[string]int{}
	for _, c := range r.calls {
		class, _, _ := strings.Cut(c.Error, " ")
		counts[cmp.Or(class, "OK")]++
	}
	r.t.Logf("%d calls: %d OK, %d Refused, %d Unknown; %d shared requests with %d of %d results, "+
		"%v refused by the proxies; %d faults, %d kills, %d answers to expired tokens",
		len(r.calls), counts["OK"], counts["Refused"], counts["Unknown"], r.traffic.shared.Load(),
		r.traffic.sharedResults.Load(), r.traffic.results.Load(), r.traffic.refusals(),
		r.network.faults.Load(), r.kills, r.traffic.expired.Load())
}
