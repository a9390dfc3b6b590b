package httpapi_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api/internal/hosttest"
)

var jobs = scripting.Source{Name: "jobs.lua", Text: []byte(`
local n = state.map("n")
return { name = "jobs", version = 1,
  commands = {
    add = function(k, by) emit("added", k) return n:add(k, by) end,
    no = function() fail("no", "never") end,
    take = function()
      if (n:get("job") or 0) == 0 then wait({ "added" }, 90000) return "none" end
      return n:add("job", -1)
    end,
  },
  queries = {
    get = function(k) return n:get(k) end,
    need = function(k) return n:get(k) or fail("none", "no " .. k) end,
  },
}`)}

// answer is a line of the answer to a batch, or an event of a stream.
type answer struct {
	Call, Stream, Status, Index int
	Value                       json.RawMessage
	Error, Outcome, Event, ID   string
	Waits                       bool
	WaitMS                      int `json:"wait_ms"`
	UnappliedMS                 int `json:"unapplied_ms"`
}

func (a answer) String() string {
	if a.Error != "" {
		return strings.TrimSpace(fmt.Sprint(a.Event, " ", a.Status, " ", a.Error, " ", a.Outcome))
	}
	return a.Event + string(a.Value)
}

// batcher is a client of the machine jobs.
type batcher struct {
	t      *testing.T
	client *http.Client
	root   string
}

// faulty is the machine jobs behind a function that may answer a request in its place.
type faulty struct {
	core.MachineService
	instead atomic.Pointer[func(core.Request) bool]
	submits atomic.Int64
}

func (f *faulty) Describe() core.Description { return f.MachineService.(core.Describer).Describe() }

func (f *faulty) Submit(requests []core.Request) {
	f.submits.Add(1)
	for _, r := range requests {
		if instead := f.instead.Load(); instead == nil || !(*instead)(r) {
			f.MachineService.Submit([]core.Request{r})
		}
	}
}

// refuse answers all requests with an error, perhaps apart from withdrawals.
func (f *faulty) refuse(err error, spares string) {
	f.instead.Store(new(func(r core.Request) bool {
		if err == nil || spares != "" && strings.HasSuffix(string(r.Data), spares) {
			return false
		}
		reply := core.Reply{Err: err}
		if failure, ok := err.(*core.Failure); ok {
			reply = core.Reply{Result: core.Result{Failure: failure}}
		}
		r.Caller.Replied(r.Token, reply)
		return true
	}))
}

func newFaulty(t *testing.T) *faulty {
	h := hosttest.New(t)
	h.Create("jobs", jobs)
	m, err := h.OnMachine(context.Background(), "jobs")
	if err != nil {
		t.Fatal(err)
	}
	return &faulty{MachineService: m}
}

func withJobs(t *testing.T, test func(batcher, *faulty)) {
	f := newFaulty(t)
	inMemory(t, f, func(t *testing.T, c *http.Client) { test(batcher{t, c, "http://node/v1"}, f) })
}

// open returns the first line for the batches of a new session.
func (b batcher) open() (line, name string) {
	b.t.Helper()
	_, text := askWith(b.t, b.client, "POST", b.root+"/sessions", "")
	var opened struct{ Session string }
	if err := json.Unmarshal([]byte(text), &opened); err != nil || opened.Session == "" {
		b.t.Fatalf("open: got %s", text)
	}
	return fmt.Sprintf(`{"session":%q}`, opened.Session), opened.Session
}

// start sends lines to a route, and returns a function that reads the next answer.
func (b batcher) start(route string, lines ...string) func() answer {
	b.t.Helper()
	r, err := b.client.Post(b.root+route, "", strings.NewReader(strings.Join(lines, "\n")))
	if err != nil || r.StatusCode != http.StatusOK {
		b.t.Fatalf("%v: got %v, %v", lines, r, err)
	}
	b.t.Cleanup(func() { _ = r.Body.Close() })
	text := bufio.NewReader(r.Body)
	return func() (a answer) {
		b.t.Helper()
		for {
			line, err := text.ReadString('\n')
			if err != nil {
				return answer{Event: "EOF"}
			}
			if line = strings.TrimPrefix(line, "data: "); line[0] == '{' {
				if err := json.Unmarshal([]byte(line), &a); err != nil {
					b.t.Fatalf("%s: %v", line, err)
				}
				return a
			}
		}
	}
}

// expect sends a batch, and compares its answers in the order of the calls.
func (b batcher) expect(want string, lines ...string) []answer {
	b.t.Helper()
	return b.expectAt("/batch", want, lines...)
}

func (b batcher) expectAt(route, want string, lines ...string) []answer {
	b.t.Helper()
	var all []answer
	for next := b.start(route, lines...); ; {
		a := next()
		if a.Event == "EOF" {
			break
		}
		all = append(all, a)
	}
	slices.SortFunc(all, func(a, b answer) int { return a.Call - b.Call })
	var texts []string
	for i, a := range all {
		texts = append(texts, a.String())
		if a.Call != i {
			b.t.Errorf("answer %d is for call %d", i, a.Call)
		}
	}
	if got := strings.Join(texts, "; "); got != want {
		b.t.Errorf("%.200v:\n got %.400s\nwant %.400s", lines, got, want)
	}
	return all
}

func add(seq int) string { return fmt.Sprintf(`{"command":"add","args":["a",1],"seq":%d}`, seq) }

const getA = `{"query":"get","args":["a"]}`

func TestEachCallOfABatchHasItsOwnAnswer(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		deep := strings.Repeat("[", 32) + strings.Repeat("]", 32)
		for _, c := range [][2]string{
			{`{"command":"add","args":["x",2]}`, "2"},
			{`{"command":"add","args":{"by":3,"k":"y"},"key":"k"}`, "3"},
			{`{"command":"add","args":["y",4],"key":"k"}`, "422 key_reused refused"},
			{`{"command":"no"}`, "422 no refused"},
			{`{"command":"nope","args":{}}`, "404 unknown_command refused"},
			{`{"command":"add","args":{"q":1}}`, "400 malformed declined"},
			{`{"query":"get","args":{"k":"y"},"read":"bounded","max_stale":"2s","at_least":1}`, "3"},
			{`{"query":"get","args":[` + deep + `]}`, "422 error refused"},
			{`{"query":"get","args":[[` + deep + `]]}`, "400 malformed refused"},
			{`{"query":"get","args":[9007199254740993]}`, "400 malformed refused"},
			{`{"query":"get","key":"k"}`, "400 malformed refused"},
			{`{"query":"get","command":"add"}`, "400 malformed refused"},
			{`{"query":"get","read":"fast"}`, "400 malformed refused"},
			{`{"command":"@push"}`, "400 malformed refused"},
			{`{"command":"@withdraw"}`, "400 malformed refused"},
			{`{"query":"@withdraw"}`, "400 malformed refused"},
			{`{"command":"add","seq":0}`, "400 malformed refused"},
			{`{"command":7}`, "400 malformed refused"},
			{`{"command":"add","args":7}`, "400 malformed refused"},
			{`{"command":"add"`, "400 malformed refused"},
			{`[]`, "400 malformed refused"},
			{`{"command":"add","args":["` + strings.Repeat("x", 1<<20) + `"]}`, "413 too_large declined"},
			{`{"command":"add","args":["` + strings.Repeat("x", 2<<20) + `"]}`, "413 too_large refused"},
		} {
			b.expect("null; "+c[1]+"; null", getA, "", c[0], getA+"\r")
		}
	})
}

func TestBatchThatCannotBeReadStartsNoCall(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		s, _ := b.open()
		const plain = `{"command":"add","args":["a",1]}` + "\n"
		for body, want := range map[string]string{
			"": "400", s: "400", plain + s: "400", plain + add(1): "400",
			`{"session":"7"}` + "\n" + plain: "400", strings.Repeat(plain, 1025): "413",
			s + "\n" + strings.Repeat(plain, 1025): "413",
		} {
			if r, text := askWith(b.t, b.client, "POST", b.root+"/batch", body); r.Status[:3] != want {
				t.Errorf("%.99s: got %s %s, want %s", body, r.Status, text, want)
			}
		}
		r, _ := askWith(b.t, b.client, "POST", b.root+"/batch", plain, "Idempotency-Key: k")
		if r.StatusCode != http.StatusBadRequest {
			t.Errorf("a key for a whole batch got %s", r.Status)
		}
		b.expect("null", getA)
	})
}

func TestCallsOfABatchAreSubmittedTogether(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		s, _ := b.open()
		lines, want := []string{s}, []string{}
		for i := 1; i <= 1024; i++ {
			lines = append(lines, fmt.Sprintf(`{"command":"add","args":{"k":"a","by":1},"seq":%d}`, i))
			want = append(want, fmt.Sprint(i))
		}
		f.submits.Store(0)
		b.expect(strings.Join(want, "; "), lines...)
		if n := f.submits.Load(); n != 1 {
			t.Errorf("got %d calls of Submit, want 1", n)
		}
	})
}

func TestSessionAppliesEachCommandOnce(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		s, name := b.open()
		for range 2 {
			b.expect("1; 2; 422 no refused", s, add(1), add(2), `{"command":"no","seq":3}`)
		}
		b.expect("3", fmt.Sprintf(`{"session":%q,"done":1}`, name), add(4))
		b.expect("410 session_done unknown; 2; 422 session_window declined", s, add(1), add(2), add(5000))

		askWith(b.t, b.client, "POST", b.root+"/sessions", fmt.Sprintf(`{"replaces":%q}`, name))
		b.expect("410 session_expired unknown; 3", s, add(2), getA)
		s, name = b.open()
		for range 2 {
			if r, text := askWith(b.t, b.client, "DELETE", b.root+"/sessions/"+name, ""); text != "{}\n" {
				t.Errorf("close: got %s %s", r.Status, text)
			}
		}
		b.expect("410 session_expired unknown", s, add(1))
	})
}

func TestWithdrawalUsesUpASeqOrReturnsItsResult(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		s, _ := b.open()
		b.expect("1", s, add(1))
		b.expect("1", s, `{"command":"@withdraw","seq":1}`)
		b.expect("400 malformed refused", s, `{"command":"@withdraw","seq":2,"args":[1]}`)
		b.expect("422 withdrawn refused", s, `{"command":"@withdraw","seq":2}`)
		b.expect("422 withdrawn refused", s, add(2))
		b.expect("1", getA)
	})
}

// The packages give such a key to a command with an unknown outcome.
func TestCommandOfASessionIsNotRepeatedWithAnIdempotencyKey(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		s, name := b.open()
		b.expect("1", s, add(1))
		r, text := askWith(b.t, b.client, "POST", b.root+"/commands/add", `["a",1]`,
			"Idempotency-Key: tidelock:session:"+name+":1")
		if r.StatusCode != http.StatusBadRequest || !strings.Contains(text, "may have been applied") {
			t.Errorf("got %s %s", r.Status, text)
		}
		b.expect("1", getA)
	})
}

func TestSessionOfAReplacedMachineIsNotThatOfAnotherClient(t *testing.T) {
	withHost(t, "", func(h hosted) {
		b := batcher{h.t, h.client, "http://node/v1/machines/jobs"}
		h.Create("jobs", jobs)
		old, oldName := b.open()
		b.expect("1", old, add(1))
		h.Create("jobs", jobs)
		s, _ := b.open() // it has the same index
		b.expect("410 session_expired unknown; null", old, add(1), getA)
		h.expect("DELETE jobs/sessions/"+oldName, 200, "{}")
		h.expect("POST jobs/sessions "+fmt.Sprintf(`{"replaces":%q}`, oldName), 200, "session")
		b.expect("1", s, add(1))
	})
}

func TestStrangerLearnsNothingFromABatch(t *testing.T) {
	withHost(t, "secret", func(h hosted) {
		for _, machine := range []string{"shop", "none"} {
			for _, route := range []string{"batch " + getA, `batch {"query":"get","args":{"x":1}}`,
				"batch []", "sessions", `streams {"watch":""}`} {
				h.expect("POST "+machine+"/"+route, 401, `"unauthenticated"`)
			}
		}
	})
}

// A proxy may send a command twice, or send a copy late.
func TestRefusalHoldsForEveryCopyOfACommand(t *testing.T) {
	for code, status := range map[string]int{
		"bad_arguments": 400, core.CodeForbidden: 403, core.CodeDiskFull: 507, core.CodeMemoryFull: 507,
	} {
		withJobs(t, func(b batcher, f *faulty) {
			s, _ := b.open()
			b.expect("1", s, add(1))
			f.refuse(&core.Failure{Code: code}, reserved.Withdrawal)
			b.expect(fmt.Sprintf("1; %d %s refused; %[1]d %s declined", status, code),
				s, add(1), add(2), `{"command":"add","args":["a",1],"key":"k"}`)
			f.refuse(&core.Failure{Code: code}, "")
			b.expect(fmt.Sprintf("%d %s declined", status, code), s, add(1))
			f.refuse(nil, "")
			b.expect("422 withdrawn refused; 1", s, add(2), getA)
		})
	}
}

func TestOnlyTheLogProvesARefusal(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		s, _ := b.open()
		for err, want := range map[error]string{
			core.ErrBusy: "503 busy declined", core.ErrClosed: "503 closed declined",
			core.ErrUnknownOutcome:                 "504 timeout unknown",
			new(core.NotLeaderError):               "503 unavailable declined",
			&core.Failure{Code: session.CodeReply}: "500 session_reply applied",
		} {
			f.refuse(err, "")
			b.expect(want, s, add(1))
		}
	})
}

func TestBatchOutlastsAnElection(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		s, _ := b.open()
		f.refuse(new(core.NotLeaderError), "")
		time.AfterFunc(time.Second, func() { f.refuse(nil, "") })
		b.expect("1; 5; null", s, add(1), `{"command":"add","args":["b",5]}`,
			`{"query":"get","args":[1]}`)
	})
}

func TestSlowCallHoldsUpNoOther(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		s, _ := b.open()
		var held []core.Request
		f.instead.Store(new(func(r core.Request) bool {
			isSlow := strings.Contains(string(r.Data), "slow")
			if isSlow {
				held = append(held, r)
			}
			return isSlow
		}))
		began := time.Now()
		next := b.start("/batch", s, `{"command":"slow","seq":1}`, `{"query":"slow"}`, add(2))
		if a := next(); a.Call != 2 || time.Since(began) > 10*time.Millisecond {
			t.Errorf("got %v for call %d after %v", a, a.Call, time.Since(began))
		}
		got := fmt.Sprint(next(), "; ", next(), "; ", next(), " after ", time.Since(began))
		if want := "504 timeout unknown; 504 timeout declined; EOF after 5s"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		for _, r := range held {
			if !r.IsAbandoned() {
				t.Errorf("request %d is not abandoned", r.Token)
			}
			r.Caller.Replied(r.Token, core.Reply{})
		}
	})
}

func TestCommandWaitsWithoutItsSession(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		s, _ := b.open()
		a := b.expect("422 waiting refused", s, `{"command":"take","seq":1,"may_wait":true}`)
		if !a[0].Waits || a[0].WaitMS != 90000 {
			t.Errorf("got %#v, want a wait of 90000 ms", a[0])
		}
		b.expect("false", `{"await":"take","wait":"20s"}`)
		next := b.start("/batch", getA, `{"await":"take","wait":"1h"}`)
		next()
		synctest.Wait()
		b.expect("1", `{"command":"add","args":["job",1]}`)
		if a := next(); a.String() != "true" {
			t.Errorf("got %v, want true", a)
		}
		b.expect("true; 1", `{"await":"take","wait":"1h"}`, `{"query":"get","args":["job"]}`)
		b.expect("0", s, `{"command":"take","seq":2,"may_wait":true}`)
		b.expect(`"none"`, s, `{"command":"take","seq":3}`)
	})
}

func TestManyStreamsShareOneAnswer(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		lines := []string{`{"follow":"need","args":{"k":"a"}}`, `{"watch":"added"}`, `{"watch_keys":"b"}`,
			`{"follow":"get","from":"?"}`, `{"command":"add"}`}
		ids := map[int]string{}
		expect := func(next func() answer, want map[int]string) {
			t.Helper()
			for len(want) > 0 {
				a := next()
				if w, ok := want[a.Stream]; ok && strings.HasPrefix(a.String(), w) {
					delete(want, a.Stream)
				} else if a.Event != "alive" {
					t.Fatalf("stream %d: got %v, want %v", a.Stream, a, want)
				}
				ids[a.Stream] = a.ID
			}
		}
		next := b.start("/streams", lines...)
		expect(next, map[int]string{
			0: "refused 422 none", 1: "alive", 2: "alive", 3: "end 400 malformed", 4: "end 400 malformed",
		})
		b.expect("1", `{"command":"add","args":["a",1]}`)
		expect(next, map[int]string{0: "1", 1: `{"index":1,"number":0,"topic":"added","value":"a"}`})

		f.refuse(new(core.NotLeaderError), "")
		expect(next, map[int]string{0: "end 503", 1: "end 503", 2: "end 503"})
		if a := next(); a.Event != "EOF" {
			t.Errorf("got %v after all streams have ended", a)
		}
	})
}

func TestStreamsContinueInAnotherRequest(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		var lines []string
		for i := range 100 {
			lines = append(lines, fmt.Sprintf(`{"follow":"get","args":["k%d"]}`, i))
		}
		lines = append(lines, `{"watch":"added"}`)
		next := b.start("/streams", lines...)
		for range len(lines) {
			a := next()
			lines[a.Stream] = strings.TrimSuffix(lines[a.Stream], "}") + fmt.Sprintf(`,"from":%q}`, a.ID)
		}
		b.expect("5", `{"command":"add","args":["k7",5]}`)
		next = b.start("/streams", lines...)
		news := map[int]string{}
		for range len(lines) + 1 { // the watch has its event, and then alive
			if a := next(); a.Event != "alive" {
				news[a.Stream] = a.String()
			}
		}
		if len(news) != 2 || news[7] != "5" || !strings.Contains(news[100], `"k7"`) {
			t.Errorf("got the news %v", news)
		}
	})
}
