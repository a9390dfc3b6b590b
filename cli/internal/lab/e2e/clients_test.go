package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// runners are the commands that carry out a clientTask with each client of examples/clients.
var runners = map[string][]string{
	"python": {"python3", "-uB", "testdata/clients/run.py"},
	"node":   {"node", "--no-warnings", "testdata/clients/run.mjs"},
}

// clientTask is the argument of a runner.
type clientTask struct {
	URLs          []string
	Verb          string // call, query, follow, or repeat: call again and again
	Name          string
	Key           any
	Args, Options map[string]any
}

// start starts a runner. Its client is patient, unless the options say otherwise.
func (k clientTask) start(t *testing.T, language string, options ...any) *Process {
	t.Helper()
	k.Options = map[string]any{"timeout": Patience.Seconds()}
	for pair := range slices.Chunk(options, 2) {
		k.Options[pair[0].(string)] = pair[1]
	}
	text, err := json.Marshal(k)
	if err != nil {
		t.Fatal(err)
	}
	words := runners[language]
	return launch(t, exec.Command(words[0], words[1], words[2], string(text)))
}

// want runs the task, checks the first words of its output, and returns the last.
func (k clientTask) want(t *testing.T, language, want string, options ...any) string {
	t.Helper()
	p := k.start(t, language, options...)
	code, got := p.Wait(t), strings.Fields(p.Output())
	if code != exit.OK || !strings.HasPrefix(strings.Join(got, " ")+" ", want+" ") {
		t.Fatalf("%s, %+v: got code %d, %s, want %s", language, k, code, p.Output(), want)
	}
	return got[len(got)-1]
}

// accountOf returns the account of a language, whose name must be escaped in a URL.
func accountOf(language string) string { return language + " &+=é;: \u2028" }

// payment returns the task of taking an amount from the account of a language.
func payment(language string, amount int, urls ...string) clientTask {
	return clientTask{URLs: urls, Verb: "call", Name: "transfer",
		Args: map[string]any{"from": accountOf(language), "to": "shop", "amount": amount}}
}

// startBank starts examples/bank with 100,000 in each account.
func startBank(t *testing.T, nodes int) *Cluster {
	script, err := filepath.Abs("../../../../examples/bank/bank.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := programs.Cluster(t, nodes, "--script", script)
	leader := c.Node(c.Leader(t))
	for _, name := range []string{"shop", accountOf("python"), accountOf("node")} {
		leader.http(t, "POST", "/v1/commands/open", fmt.Sprintf("[%q,100000]", name))
	}
	return c
}

// proxy returns the URL of a server that passes requests to a node, unless that is nil, and then
// gives an answer of its own. With the status 0, it breaks the connection.
func proxy(t *testing.T, n *Node, status int, retryAfter, body string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, _ := io.ReadAll(r.Body); n != nil {
			r.Header.Set("Raft-Timeout", "20s")
			if _, _, err := n.ask(r.Context(), r.Method, r.URL.Path, string(text), r.Header); err != nil {
				t.Log(err) // the client has given up on a busy host
			}
		}
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		if retryAfter != "" {
			w.Header().Set("Retry-After", retryAfter)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestClientsTellRefusalsFromUnknownOutcomes(t *testing.T) {
	c := startBank(t, 1)
	n := c.Node(1)
	node, closed := "http://"+n.API, fmt.Sprint("http://127.0.0.1:", FreePorts(t, 1)[0])
	broken, badGateway := proxy(t, n, 0, "", ""), proxy(t, n, 502, "", "<h1>Bad Gateway</h1>")
	foreign := proxy(t, n, 503, "", `{"message":"no upstream"}`)
	late := proxy(t, n, 504, "", `{"error":"timeout","outcome":"unknown"}`)
	busy := proxy(t, nil, 503, "1", `{"error":"busy"}`)
	full := proxy(t, nil, 503, "3600", `{"error":"keys_full"}`)
	moved := httptest.NewServer(
		http.RedirectHandler(node+"/v1/queries/total", http.StatusMovedPermanently))
	defer moved.Close()
	page := proxy(t, nil, 200, "", "<h1>Welcome</h1>")
	for language := range runners {
		total := clientTask{URLs: []string{moved.URL}, Verb: "query", Name: "total",
			Args: map[string]any{}}
		total.want(t, language, "Refused no_answer", "timeout", 0)
		total.URLs, total.Verb = []string{page}, "follow"
		total.want(t, language, "Refused no_answer", "timeout", 0)

		pay := func(amount int, urls ...string) clientTask { return payment(language, amount, urls...) }
		pay(1, broken, badGateway, foreign, late, node).want(t, language, "99999")
		pay(1e6, broken, node).want(t, language, "Refused no_funds")
		pay(1, closed, full, node).want(t, language, "Refused keys_full")
		pay(1, foreign, node).want(t, language, "Unknown no_answer", "timeout", 0)

		again := pay(1, node)
		again.Key = pay(1, late, full, node).want(t, language, "Unknown keys_full")
		again.want(t, language, "99997")

		again.Key = map[string]any{"python": 0, "node": false}[language] // neither stands for no key
		again.want(t, language, "99996")
		again.want(t, language, "99996")
		for _, again.Key = range []any{"", "заказ"} {
			again.want(t, language, "invalid a key is")
		}
		pay(1, node).want(t, language, "invalid", "machine", "")
		pay(1, node).want(t, language, "Refused no_token", "token", "tl.a\nb")
		stray := pay(1, node)
		stray.Verb, stray.Name = "query", "../commands/transfer"
		stray.want(t, language, "Refused")

		start := time.Now()
		pay(1, busy, node).want(t, language, "99995", "machine", core.DefaultMachine)
		if took := time.Since(start); took < time.Second {
			t.Errorf("%s came back after %v, want 1s", language, took)
		}
	}

	c.says(t, "user add root --role admin --no-password", exit.OK, "OK leader=")
	token := strings.TrimSpace(c.says(t, "token create root", exit.OK, "tl.root."))
	c.says(t, "access enable --token-file "+fileWith(t, "token", token), exit.OK, "")
	for language := range runners {
		balance := clientTask{URLs: []string{node}, Verb: "query", Name: "balance",
			Args: map[string]any{"name": accountOf(language)}}
		balance.want(t, language, "99995", "token", token+"\n")
		balance.Verb = "follow"
		balance.want(t, language, "Refused unauthenticated")
	}
}

// TestClientsStopFollowingADroppedMachine, although another one takes its name at once.
func TestClientsStopFollowingADroppedMachine(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	c.says(t, "machine create shop --script kv", exit.OK, "OK")
	c.says(t, "put k 77 --on-machine shop", exit.OK, "OK")
	get := clientTask{URLs: []string{"http://" + c.Node(1).API}, Verb: "follow", Name: "get",
		Args: map[string]any{"key": "k"}}
	var followers []*Process
	for language := range runners {
		p := get.start(t, language, "machine", "shop")
		p.WaitFor(t, "77")
		followers = append(followers, p)
	}
	c.says(t, "machine drop shop --confirm shop", exit.OK, "OK")
	c.says(t, "machine create shop --script kv", exit.OK, "OK")
	for _, p := range followers {
		p.WaitFor(t, "77\nRefused no_machine")
	}
}

// numbers returns the complete lines of a runner, which must be numbers.
func numbers(t *testing.T, p *Process) (list []int) {
	t.Helper()
	lines := strings.Split(p.Output(), "\n")
	for _, line := range lines[:len(lines)-1] {
		n, err := strconv.Atoi(line)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, n)
	}
	return list
}

// ledger has the runners of one language. payer prints the balance after each payment of 1.
type ledger struct{ payer, balance, total *Process }

// advance waits until five more payments are acknowledged, and have reached the follower.
func (l ledger) advance(t *testing.T) {
	t.Helper()
	var paid []int
	want := len(numbers(t, l.payer)) + 5
	Eventually(t, "payments", func() bool { paid = numbers(t, l.payer); return len(paid) >= want })
	Eventually(t, "the followed queries", func() bool {
		seen := numbers(t, l.balance)
		return len(seen) > 0 && slices.Min(seen) <= slices.Min(paid) && l.total.Output() != ""
	})
}

// finish checks that each payment was applied once, and that no follower saw a result twice.
func (l ledger) finish(t *testing.T, totals ...int) {
	t.Helper()
	l.total.WaitFor(t, fmt.Sprintln(totals[len(totals)-1]))
	for _, p := range []*Process{l.payer, l.balance, l.total} {
		p.Kill(t)
	}
	paid, seen := numbers(t, l.payer), numbers(t, l.balance)
	for i, balance := range paid {
		if balance != paid[0]-i {
			t.Fatalf("payment %d left %d, want %d", i, balance, paid[0]-i)
		}
	}
	for i := 1; i < len(seen); i++ {
		if seen[i] >= seen[i-1] {
			t.Fatalf("the balance was %d after %d", seen[i], seen[i-1])
		}
	}
	if got := numbers(t, l.total); !slices.Equal(got, totals) {
		t.Errorf("got the totals %v, want %v", got, totals)
	}
}

func TestClientsOutliveTheLeader(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			c := startBank(t, 3)
			leader := c.Leader(t)
			var urls []string // the clients begin at the leader
			for i := range core.NodeID(3) {
				urls = append(urls, "http://"+c.Node((leader-1+i)%3+1).API)
			}
			var ledgers []ledger
			for language := range runners {
				pay := payment(language, 1, urls...)
				pay.Verb = "repeat"
				balance := clientTask{URLs: urls, Verb: "follow", Name: "balance",
					Args: map[string]any{"name": accountOf(language)}}
				total := clientTask{URLs: urls, Verb: "follow", Name: "total", Args: map[string]any{}}
				ledgers = append(ledgers, ledger{pay.start(t, language, "attempt", 1),
					balance.start(t, language, "silence", 2), total.start(t, language, "silence", 2)})
			}
			for _, l := range ledgers {
				l.advance(t)
			}
			c.Node(leader).Signal(t, signal)
			for _, l := range ledgers {
				l.advance(t)
			}
			open := clientTask{URLs: urls[1:], Verb: "call", Name: "open",
				Args: map[string]any{"name": "late", "amount": 1}}
			open.want(t, "node", "1")
			for _, l := range ledgers {
				l.finish(t, 300_000, 300_001)
			}
		})
	}
}
