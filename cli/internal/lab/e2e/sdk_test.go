//go:build sdk

package e2e

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

func TestSDKCalls(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		d, name := newDriver(t, client), client+" &+=é;:/\u2028"
		add, count := a.add(name), a.count(name)
		d.want(add, "1")
		add.Args = object{"amount": 2, "name": name}
		d.want(add.using("machine", core.DefaultMachine), "3")
		d.want(a.task("call", "refuse", "sold_out"), "Refused sold_out")
		d.want(a.task("call", "refuse", "waiting").with("wait", 3600), "Refused waiting")
		d.want(a.task("call", "none"), "Refused unknown_command")
		d.want(a.task("query", "../commands/add", name), "Refused")
		d.want(add.using("machine", "none"), "Refused no_machine")
		d.want(add.using("machine", "none").with("key", "k"), "Refused no_machine")
		d.want(add.using("machine", ""), "invalid")
		d.want(add.using("attempt", 61), "invalid attempt must be")
		d.want(add.at("127.0.0.1:8101"), "invalid a URL has")
		d.want(add.using("token", "tl.a\nb"), "Refused no_token")

		keyed := add.with("key", map[string]any{"python": 0, "node": false, "asyncio": "k"}[client])
		d.want(keyed, "5")
		d.want(keyed, "5")
		keyed.Args = []any{name}
		d.want(keyed, "Refused key_reused")
		d.want(add.with("key", ""), "invalid an idempotency key is")
		d.want(add.with("key", "заказ"), "invalid an idempotency key is")

		d.want(count.with("read", "stale").with("at_least", 2), "5")
		d.want(count.with("read", "bounded").with("max_stale", 2.5), "5")
		d.want(count.with("read", "fast"), "invalid read must be")
		d.want(count.with("read", "stale").with("at_least", 1e9).using("attempt", 0.1).
			using("timeout", 0), "Refused")
	})
}

func TestSDKKeepsEmptyObjects(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		echo := a.task("call", "echo", object{"list": []any{}, "prefs": object{}})
		newDriver(t, client).want(echo, `{"list":[],"prefs":{}}`)
	})
}

func TestSDKPages(t *testing.T) {
	a := startApp(t, programs, 1)
	for i := range 5 {
		a.Node(1).http(t, "POST", "/v1/commands/add", fmt.Sprintf(`["page%d"]`, i))
	}
	eachClient(t, func(t *testing.T, client string) {
		pages := a.task("pages", "list")
		pages.Args = object{"from": "page", "to": "pagf"}
		d := newDriver(t, client).start(pages)
		for _, want := range []string{`"page0",1],["page1"`, `"page2",1],["page3"`, `[["page4",1]]`} {
			if got := d.next(); !strings.Contains(got, want) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
		d.expect(".")
	})
}

func TestSDKCommandsWait(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		d, relay := newDriver(t, client), newRelay(t, nil, a.urls...)
		take := a.task("call", "take", client).at(relay.URL)
		d.want(take, "null")
		d.want(take.with("wait", 0.2), "null")
		for i, k := range []task{take, take.with("key", client)} {
			before := len(relay.seen("take"))
			d.start(k.with("wait", 3600))
			const requests = 2 // the second awaits
			Eventually(t, "the wait", func() bool { return len(relay.seen("take")) >= before+requests })
			a.Node(1).http(t, "POST", "/v1/commands/offer", fmt.Sprintf("[%q,%d]", client, i))
			d.expect(fmt.Sprint(i), ".")
		}
		d.want(take.with("key", client).with("wait", 1), "1")
	})
}

func TestSDKStreams(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		d, name := newDriver(t, client), client+"/é&"
		add := func() { a.Node(1).http(t, "POST", "/v1/commands/add", fmt.Sprintf("[%q]", name)) }
		watch := a.task("watch", name)
		watch.Count = 1
		d.start(watch.with("status", true)).expect("online")
		add()
		id := d.expect(name+" 1", ".")
		add()
		add()
		watch.Count = 2
		d.want(watch.with("after", id), name+" 2", name+" 3")
		d.want(watch.with("after", "a\nb"), "invalid after must be")

		watch.Verb, watch.Count = "watch_keys", 1
		d.start(watch.with("status", true)).expect("online")
		add()
		d.expect("put "+name+" 4", ".")

		d.want(a.task("follow", "none"), "Refused unknown_query")
		d.start(a.task("follow", "below", name, 5)).expect("true")
		add()
		d.expect("Refused too_high", ".")
	})
}

func TestSDKFollowsManyQueriesOnFewRequests(t *testing.T) {
	a := startApp(t, programs, 1)
	eachClient(t, func(t *testing.T, client string) {
		var names []any
		for i := range 100 {
			names = append(names, fmt.Sprint(client, i))
		}
		p := newRelay(t, nil, a.urls...)
		d := newDriver(t, client).start(a.task("follow_many", "count", names...).at(p.URL))
		for range names {
			if got := d.next(); !strings.HasSuffix(got, " 0") {
				t.Fatalf("got %s, want a first result", got)
			}
		}
		if n := len(p.seen("")); n > len(names)/2 {
			t.Errorf("got %d requests", n)
		}
		for _, name := range names {
			a.Node(1).http(t, "POST", "/v1/commands/add", fmt.Sprintf("[%q]", name))
			d.expect(fmt.Sprint(name, " 1"))
		}
		d.expect(".")
	})
}

// TestSDKStreamsOutlastAnOutage, also if it is longer than the timeout, or a proxy refuses them.
func TestSDKStreamsOutlastAnOutage(t *testing.T) {
	a := startApp(t, programs, 1)
	portal := newRelay(t, answering(403, `{"error":"forbidden"}`), "http://127.0.0.1:0")
	follow := a.task("follow", "count", "n").at(a.urls[0], portal.URL).with("status", true)
	var followers []*driver
	for client := range drivers {
		d := newDriver(t, client).start(follow.using("timeout", 0))
		d.expect("online", "0")
		followers = append(followers, d)
	}
	a.Node(1).Kill(t)
	Eventually(t, "attempts", func() bool { return len(portal.seen("")) >= 2*len(drivers) })
	a.Node(1).Restart(t)
	for _, d := range followers {
		d.expect("offline", "online")
	}
	a.Node(1).http(t, "POST", "/v1/commands/add", `["n"]`)
	for _, d := range followers {
		d.expect("1")
	}
}

// TestSDKStopsFollowingADroppedMachine, although another one takes its name at once.
func TestSDKStopsFollowingADroppedMachine(t *testing.T) {
	a := startApp(t, programs, 1)
	a.says(t, "machine create shop --script kv", exit.OK, "OK")
	var followers []*driver
	for client := range drivers {
		d := newDriver(t, client)
		d.start(a.task("call", "put", "k", 77).using("machine", "shop")).next()
		d.expect(".")
		d.start(a.task("follow", "get", "k").using("machine", "shop")).expect("77")
		followers = append(followers, d)
	}
	a.says(t, "machine drop shop --confirm shop", exit.OK, "OK")
	a.says(t, "machine create shop --script kv", exit.OK, "OK")
	for _, d := range followers {
		d.expect("Refused no_machine")
	}
}

func TestSDKRenewsTokens(t *testing.T) {
	a := startApp(t, programs, 1)
	tokens := a.enableAccess(t, "python", "asyncio", "node", "next")
	eachClient(t, func(t *testing.T, client string) {
		d, file := newDriver(t, client), fileWith(t, "token", tokens[client]+"\n")
		add, follow := a.add(client), a.task("follow", "count", client).with("status", true)
		d.want(add, "Refused unauthenticated")
		d.want(add.with("key", "k"), "Refused unauthenticated")
		d.want(follow, "Refused unauthenticated")
		d.want(add.using("token_file", file+".none").using("timeout", 0), "Refused no_token")
		d.want(add.using("token_file", file), "1")
		follower := newDriver(t, client).start(follow.using("token_file", file))
		follower.expect("online", "1")

		root := fileWith(t, "root", tokens["root"])
		renewed := a.says(t, "token create "+client+" --token-file "+root, exit.OK, "tl.")
		id := fmt.Sprintf("%.6x", sha256.Sum256([]byte(tokens[client])))
		a.says(t, "token revoke "+id+" --token-file "+root, exit.OK, "OK")
		d.want(add.using("token", tokens["next"]), "2")
		follower.expect("offline")
		if err := os.Rename(fileWith(t, "next", renewed), file); err != nil {
			t.Fatal(err)
		}
		follower.expect("online", "2")
		d.want(add.using("token_file", file), "3")
	})
}

func TestSDKChecksCertificates(t *testing.T) {
	certs := makeCertificates(t)
	flags := append(tlsFlags("api.tls", certs, "node-1"), "--script", appScript(t))
	c := programs.Cluster(t, 1, flags...)
	a, ca := app{c, []string{"https://" + c.Node(1).API}}, filepath.Join(certs, "ca.pem")
	eachClient(t, func(t *testing.T, client string) {
		newDriver(t, client).want(a.add(client).using("timeout", 0), "Refused no_answer")
		d := newDriver(t, client, "NODE_EXTRA_CA_CERTS="+ca)
		d.want(a.add(client).using("ca", ca), "1")
		d.start(a.task("follow", "count", client).using("ca", ca)).expect("1")
	})
}

// ledger has the drivers of one client, which add to a counter, follow it and watch its events.
type ledger struct {
	app
	name                      string
	caller, follower, watcher *driver
	total                     int
}

func newLedgers(t *testing.T, a app) (ledgers []*ledger) {
	for client := range drivers {
		l := &ledger{app: a, name: client, caller: newDriver(t, client)}
		l.follower = newDriver(t, client).start(a.task("follow", "count", client).using("silence", 2))
		watch := a.task("watch", client).with("after", "1")
		l.watcher = newDriver(t, client).start(watch.using("silence", 2))
		l.follower.expect("0")
		ledgers = append(ledgers, l)
	}
	return ledgers
}

// during makes calls while something happens. It checks that each is applied once, that the watch
// has each event once, and that the followed result only rises.
func during(ledgers []*ledger, happen func()) {
	const callers, count = 8, 40
	for _, l := range ledgers {
		l.caller.start(l.crowd(l.name, callers, count).using("attempt", 2))
	}
	for _, l := range ledgers {
		l.watcher.expect(fmt.Sprint(l.name, " ", l.total+1))
	}
	happen()
	for _, l := range ledgers {
		l.caller.expect(fmt.Sprint(callers*count), ".")
		seen := l.total
		l.total += callers * count
		l.caller.want(l.count(l.name).using("attempt", 2), fmt.Sprint(l.total))
		for n := seen + 2; n <= l.total; n++ {
			l.watcher.expect(fmt.Sprint(l.name, " ", n))
		}
		for seen < l.total {
			line := l.follower.next()
			next, _ := strconv.Atoi(line)
			if next <= seen {
				l.follower.t.Fatalf("%s has followed %s after %d", l.name, line, seen)
			}
			seen = next
		}
	}
}

func TestSDKOutlivesTheLeader(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			a := startApp(t, programs, 3)
			leader := a.Node(a.Leader(t))
			during(newLedgers(t, a), func() { leader.Signal(t, signal) })
		})
	}
}

// TestSDKOutlivesARollingUpgrade also shows that the packages work with the last release.
func TestSDKOutlivesARollingUpgrade(t *testing.T) {
	for _, way := range []string{"direct", "balanced"} {
		t.Run(way, func(t *testing.T) {
			a := startApp(t, &Programs{os.Getenv("TIDELOCK_OLD")}, 3)
			if way == "balanced" {
				a.urls = []string{newRelay(t, nil, a.urls...).URL}
			}
			ledgers := newLedgers(t, a)
			a.programs = programs
			for _, n := range a.Nodes() {
				during(ledgers, func() { n.Stop(t); n.Restart(t) })
				for _, l := range ledgers { // a new client may find a new node first
					l.caller = newDriver(t, l.name)
				}
			}
			during(ledgers, func() {})
		})
	}
}

// TestSDKInItsLanguage runs each package's own tests of values, cancellation and concurrency.
func TestSDKInItsLanguage(t *testing.T) {
	a := startApp(t, programs, 1)
	tokens := a.enableAccess(t, "ann", "bo")
	variables := []string{"TIDELOCK_URL=" + a.urls[0],
		"TIDELOCK_TOKENS=ann=" + tokens["ann"] + " bo=" + tokens["bo"]}
	for _, words := range [][]string{
		{python(), "test_client.py"}, {"node", "client.test.mjs"}, {"node", "streams.test.mjs"},
	} {
		line := append(append(variables, "timeout", "3m"), words...)
		if output, err := inSDK(t, line...).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", words[1], err, output)
		}
	}
}

// TestSDKSendsRequestsOnNode runs the tests of the JavaScript package that need no node.
func TestSDKSendsRequestsOnNode(t *testing.T) {
	output, err := inSDK(t, "timeout", "3m", "node", "http.test.mjs").CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// TestSDKKeepsTimeInJavaScript runs the tests of queues, token functions, slow links and shared
// requests on a mock clock.
func TestSDKKeepsTimeInJavaScript(t *testing.T) {
	for _, file := range []string{"time.test.mjs", "links.test.mjs", "sharing.test.mjs"} {
		output, err := inSDK(t, "timeout", "5m", "node", file).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", file, err, output)
		}
	}
}
