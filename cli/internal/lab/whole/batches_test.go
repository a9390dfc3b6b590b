package whole

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// post returns the body of the answer to some lines.
func (f *fleet) post(url string, lines ...string) string {
	r := must(http.NewRequest("POST", "http://"+url, strings.NewReader(strings.Join(lines, "\n"))))
	if f.token != "" {
		r.Header.Set("Authorization", "Bearer "+f.token)
	}
	response := must(f.web.Do(r))
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

// openSession returns the first line for the batches of a new session.
func (f *fleet) openSession(root string) string {
	f.t.Helper()
	var opened struct{ Session string }
	text := f.post(root + "/sessions")
	if json.Unmarshal([]byte(text), &opened) != nil || opened.Session == "" {
		f.t.Fatalf("open a session at %s: got %s", root, text)
	}
	return fmt.Sprintf(`{"session":%q}`, opened.Session)
}

// batch returns the value, or the error and the outcome, of each call.
func (f *fleet) batch(root string, lines ...string) string {
	f.t.Helper()
	answers := make([]string, len(lines))
	for line := range strings.Lines(f.post(root+"/batch", lines...)) {
		var a struct {
			Call           int
			Value          json.RawMessage
			Error, Outcome string
		}
		f.Check(json.Unmarshal([]byte(line), &a))
		answers[a.Call] = strings.TrimSpace(fmt.Sprintf("%s%s %s", a.Value, a.Error, a.Outcome))
	}
	return strings.TrimSuffix(strings.Join(answers, "; "), "; ")
}

func (f *fleet) wantBatch(root, want string, lines ...string) {
	f.t.Helper()
	if got := f.batch(root, lines...); got != want {
		f.t.Errorf("%s %.300v: got %.300s, want %s", root, lines, got, want)
	}
}

func inSession(seq int, command, args string) string {
	return fmt.Sprintf(`{"command":%q,"args":%s,"seq":%d}`, command, args, seq)
}

func TestSessionOfHTTPHoldsAtEveryServer(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		s := f.openSession(GatewayAddr + shopPath)
		for i, first := range addresses {
			for _, address := range append([]string{first}, addresses...) {
				f.wantBatch(address+shopPath, fmt.Sprint(i+1), s, inSession(i+1, "add", `{"k":"n"}`))
			}
			f.wantBatch(first+"/v1", "session_expired unknown", s, inSession(9, "put", `["k",1]`))
		}
		f.dropShop()
		f.CreateMachine("shop", counter, 3)
		f.Pass(5 * time.Second)
		for _, address := range addresses {
			f.openSession(address + shopPath)
			f.wantBatch(address+shopPath, "session_expired unknown; null", s,
				inSession(4, "add", `["n"]`), `{"query":"get","args":["n"]}`)
		}
	})
}

func TestSessionOfHTTPEndsWithARestore(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		y, root := tenancy{fleet: f}, f.api(1)+"/v1"
		backup := y.save(core.DefaultMachine)
		f.put("pad", 1) // the restored log begins with entries of its own
		f.put("pad", 1)
		f.put("pad", 1)
		old := f.openSession(root)
		f.Host(1).Kill()
		f.Restore([]core.NodeID{1}, backup)
		f.Host(1).Start()
		f.Pass(5 * time.Second)
		id := regexp.MustCompile(`\d+\.`)
		var same string
		for range 10 {
			if s := f.openSession(root); id.FindString(s) == id.FindString(old) {
				same = s
			}
		}
		if same == "" {
			t.Fatalf("no new session has the id of %s", old)
		}
		f.wantBatch(root, "session_expired unknown", old, inSession(1, "put", `["k","old"]`))
		f.wantBatch(root, "null", same, inSession(1, "put", `["k","new"]`))
		f.wantBatch(root, `"new"`, `{"query":"get","args":["k"]}`)
	})
}

func TestEachCallOfABatchHasTheRightsOfItsUser(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		y := guarded(f)
		y.addUser("ann", "--role write --on command:keep")
		y.addUser("bob", "--role write")
		f.StartGateway(1, 2, 3)
		f.Pass(2 * time.Second)
		for _, root := range []string{f.api(1) + "/v1", f.api(2) + "/v1", GatewayAddr + "/v1"} {
			ann, bob := y.as("ann"), y.as("bob")
			s := ann.openSession(root)
			calls := []string{s, inSession(1, "keep", `["k",1]`), inSession(2, "put", `["k",2]`),
				`{"command":"put","args":["k",3]}`, `{"query":"get","args":["k"]}`}
			ann.wantBatch(root, "null; forbidden refused; forbidden declined; forbidden declined", calls...)
			ann.wantBatch(root, "withdrawn refused", s, inSession(2, "keep", `["k",2]`))
			bob.wantBatch(root, "session_expired unknown; 1", s, calls[1], calls[4])
			f.wantBatch(root, "unauthenticated", calls[:2]...)
			got := ann.post(root+"/streams", `{"watch":"put"}`, `{"follow":"get"}`)
			if strings.Count(got, `"event":"end","error":"forbidden"`) != 2 {
				t.Errorf("%s: the streams of ann have %s", root, got)
			}
		}

		y.says("root", "1", "user quota bob --requests 10", "OK")
		f.Pass(2 * time.Second)
		calls := slices.Repeat([]string{`{"command":"keep","args":["k",1]}`}, 30)
		got := y.as("bob").batch(f.api(2)+"/v1", calls...)
		if strings.Count(got, "null") != 10 || strings.Count(got, "busy declined") != 20 {
			t.Errorf("with a quota of 10 requests, 30 calls get %s", got)
		}
	})
}

func TestClientsOfHTTPThatVanishLeaveRoom(t *testing.T) {
	const shrink = 256
	shrunk := func(c *server.Config) { c.Development.ShrinkTables = shrink }
	withFleet(t, 1, shrunk, func(t *testing.T, f *fleet) {
		y, root := guarded(f), f.api(1)+"/v1"
		// Each visitor has fewer sessions than the busy user.
		var visitors []*fleet
		for i := range 20 {
			y.addUser(fmt.Sprint("u", i), "--role write")
			visitors = append(visitors, y.as(fmt.Sprint("u", i)))
		}
		busy, own := y.as("root"), make([]string, 20)
		for i := range own {
			own[i] = busy.openSession(root)
		}
		for i := range 4 * session.MaxSessions / shrink {
			v := visitors[i%len(visitors)]
			v.wantBatch(root, "null", v.openSession(root), inSession(1, "keep", `["k",1]`))
			busy.wantBatch(root, "null", own[i%len(own)], inSession(1+i/len(own), "keep", `["k",1]`))
			f.Pass(20 * time.Millisecond)
		}
	})
}

func TestWhyReportsKeysBeforeTheyAreRefused(t *testing.T) {
	const shrink = 10_000
	shrunk := func(c *server.Config) { c.Development.ShrinkTables = shrink }
	withFleet(t, 1, shrunk, func(t *testing.T, f *fleet) {
		f.CreateMachine("shop", teller, 1)
		use := func(root string, from, to int) {
			for i := from; i < to; i++ {
				f.wantBatch(root, "null", fmt.Sprintf(`{"command":"keep","args":["k",1],"key":"%d"}`, i))
			}
		}
		const limit = session.MaxKeys / shrink
		use(f.api(1)+"/v1", 0, limit/2)
		f.wantCauses("")
		use(f.api(1)+"/v1", limit/2, limit*4/5)
		f.wantCauses("keys_low[1]")
		use(f.api(1)+shopPath, 0, limit*4/5)
		f.wantAnswer("GET", f.api(1)+"/v1/cluster/why", "machine shop: the idempotency keys are nearly")
	})
}

// The copy that has filled a node must not be refused when a proxy repeats it.
func TestFullNodeRefusesOnlyCommandsThatWereNotApplied(t *testing.T) {
	for code, adjust := range map[string]func(*server.Config){
		core.CodeDiskFull: func(c *server.Config) {
			c.StoreFS, c.DiskReserve = (&Disk{Size: 8 << 20}).Mount(c.Dir, c.Seed), 0
		},
		core.CodeMemoryFull: nil,
	} {
		withFleet(t, 1, adjust, func(t *testing.T, f *fleet) {
			f.CreateMachine("shop", shelfOfTexts, 1)
			if code == core.CodeMemoryFull {
				f.Host(1).MemoryLimit.Store(8 << 20)
			}
			root := f.api(1) + shopPath
			s := f.openSession(root)
			put := func(seq int) (got string) {
				for try := 0; try < 20 && (try == 0 || got == "busy declined"); try++ {
					f.Pass(300 * time.Millisecond)
					got = f.batch(root, s, inSession(seq, "put", fmt.Sprintf(`[%d,100000]`, seq)))
				}
				return got
			}
			seq, got := 1, put(1)
			for ; got == `"stored"` && seq < 100; got = put(seq) {
				seq++
			}
			for i := range 20 { // by then the leader keeps them out of the log
				if got != code+" refused" {
					t.Fatalf("command %d: got %s, want %s refused", seq+i, got, code)
				}
				got = put(seq + i + 1)
			}
			if got := put(seq - 1); got != `"stored"` {
				t.Errorf("%s: the repetition of the last applied command got %s", code, got)
			}
		})
	}
}
