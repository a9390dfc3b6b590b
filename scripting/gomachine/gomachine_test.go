package gomachine_test

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"math"
	"math/big"
	"net"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/machinetest"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
)

func Example() {
	m, err := gomachine.New(gomachine.Spec{
		Name: "sum", State: 0,
		Commands: map[string]any{"add(n)": func(sum *int, n int) int { *sum += n; return *sum }},
	})
	if err != nil {
		log.Fatal(err)
	}
	call, _ := scripting.EncodeCall("add", 5)
	results, _ := m.Apply(nil, []core.Entry{{Data: call}, {Data: call}})
	fmt.Println(govalue.Decode[int](results[1].Value))
	// Output: 10 <nil>
}

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler))
	m.Run()
}

type account struct {
	Balance int64     `msgpack:"balance"`
	Opened  time.Time `msgpack:"opened"`
	Tags    []string  `msgpack:"tags"`
}

type bank struct {
	Accounts map[int]*account
	Empty    map[string]bool
	Self     *bank
}

var errOverdrawn = &core.Failure{Code: "overdrawn"}

func (b *bank) add(ctx gomachine.Context, id int, amount int32) (*account, error) {
	if b.Accounts[id] == nil {
		b.Accounts[id] = &account{Opened: ctx.Time}
	}
	a := b.Accounts[id]
	if a.Balance += int64(amount); a.Balance < 0 {
		return nil, fmt.Errorf("%w: by %d", errOverdrawn, -a.Balance)
	}
	return a, nil
}

func open() (core.StateMachine, error) {
	return gomachine.New(gomachine.Spec{
		Name: "bank", State: bank{Accounts: map[int]*account{}, Empty: map[string]bool{}},
		Commands: map[string]any{
			"add(id, amount) pays in.": (*bank).add,
			"close(id)":                func(b *bank, id int) { delete(b.Accounts, id) },
			"put(id, account)":         func(b *bank, id int, a account) { b.Accounts[id] = &a },
			"fill(n)": func(b *bank, n int) {
				for i := range n {
					b.Accounts[-i] = &account{Balance: math.MaxInt64, Opened: time.Unix(1, 1).UTC()}
				}
			},
			"panic": func(b *bank) { clear(b.Accounts); panic(b) },
			"huge":  func(b *bank) uint64 { clear(b.Accounts); return math.MaxUint64 },
			"plain": func(b *bank) error { clear(b.Accounts); return errors.New("no") },
			"exit":  func(b *bank) { clear(b.Accounts); runtime.Goexit() },
			"zone": func(b *bank) {
				b.Accounts[1] = &account{Opened: time.Unix(1, 0).In(time.FixedZone("X", 3600))}
			},
			"knot":  func(b *bank) { b.Self = b },
			"share": func(b *bank) { b.Accounts[1] = new(account); b.Accounts[2] = b.Accounts[1] },
			"who":   func(_ *bank, ctx gomachine.Context) string { return fmt.Sprint(ctx) },
		},
		Queries: map[string]any{
			"all":      func(b *bank) map[int]*account { return b.Accounts },
			"get(id)":  func(b *bank, id int) int64 { return b.Accounts[id].Balance },
			"show(id)": func(b *bank, id int) string { return fmt.Sprint(b.Accounts[id], b.Empty != nil) },
		},
	})
}

func TestResultBeyondTheLimitFailsAndIsUndone(t *testing.T) {
	const most = 33<<20 - 5 // without the head of a string
	text := strings.Repeat("x", most+1)
	m := must(gomachine.New(gomachine.Spec{
		Name: "text", State: 0,
		Commands: map[string]any{"make": func(calls *int) string { *calls++; return text }},
		Queries: map[string]any{
			"show(n)": func(_ *int, n int) string { return text[:n] },
			"calls":   func(calls *int) int { return *calls },
		},
	}))
	if r := m.Query(call("show", most)); r.Failure != nil || len(r.Value) != 33<<20 {
		t.Errorf("at the limit: got %d bytes, %v", len(r.Value), r.Failure)
	}
	results := must(m.Apply(nil, []core.Entry{{Data: call("make")}}))
	for name, r := range map[string]core.Result{
		"make": results[0], "show": m.Query(call("show", most+1)),
	} {
		want := "limit: the result of " + name + ": more than 34603008 bytes"
		if r.Failure == nil || r.Failure.Error() != want {
			t.Errorf("got %d bytes, %v; want %s", len(r.Value), r.Failure, want)
		}
	}
	if got := must(govalue.Decode[int](m.Query(call("calls")).Value)); got != 0 {
		t.Errorf("got %d commands in the state, want none", got)
	}
}

func TestMessageOfAnErrorIsTruncated(t *testing.T) {
	text := strings.Repeat("x", 2000)
	for _, err := range []error{errors.New(text), &core.Failure{Code: "long", Message: text}} {
		m := must(gomachine.New(gomachine.Spec{
			Name: "fails", State: 0, Queries: map[string]any{"fail": func(*int) error { return err }},
		}))
		if got := m.Query(call("fail")).Failure.Message; got != text[:1024] {
			t.Errorf("%T: got %d bytes, want 1024", err, len(got))
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func call(name string, args ...any) []byte { return must(scripting.EncodeCall(name, args...)) }

func apply(m core.StateMachine, name string, args ...any) string {
	return show(must(m.Apply(nil, []core.Entry{{Data: call(name, args...)}}))[0])
}

func show(r core.Result) string {
	if r.Failure != nil {
		return r.Failure.Error()
	}
	return fmt.Sprint(must(govalue.Decode[any](r.Value)))
}

func bytesOf(m core.StateMachine) []byte {
	var b bytes.Buffer
	must(must(m.Snapshot()).WriteTo(&b))
	return b.Bytes()
}

func TestConformance(t *testing.T) {
	s := machinetest.Subject{Open: open, Queries: [][]byte{call("all"), call("get", 3)}}
	for i := range 40 {
		s.Commands = append(s.Commands, call("add", i*7%20, 5-i%9), call("close", i%3*i))
	}
	s.Commands = append(s.Commands, call("panic"), call("huge"), call("plain"), call("add", "x"))
	machinetest.Run(t, s)
}

// TestFailedCommandsChangeNothing runs with a state that is encoded after each command, and with
// one that is not.
func TestFailedCommandsChangeNothing(t *testing.T) {
	for _, size := range []int{0, 500} {
		m, twin := must(open()), must(open())
		apply(m, "fill", size)
		apply(twin, "fill", size)
		for _, c := range []struct {
			got  func() string
			want string
		}{
			{func() string { return apply(m, "add", 2, -7) }, "overdrawn: by 7"},
			{func() string { return apply(m, "plain") }, "error: no"},
			{func() string { return apply(m, "exit") }, "error: the command exit has not returned; it"},
			{func() string { return apply(m, "panic") }, "error: the command panic has panicked; it was"},
			{func() string { return apply(m, "huge") }, "error: the command huge has a result that cannot"},
		} {
			apply(m, "add", 1, 5)
			apply(twin, "add", 1, 5)
			if got := c.got(); !strings.HasPrefix(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		}
		if isCostly := m.(interface{ IsDigestCostly() bool }).IsDigestCostly(); isCostly != (size > 0) {
			t.Errorf("%d accounts: the digest is costly: %t", size, isCostly)
		}
		if !bytes.Equal(bytesOf(m), bytesOf(twin)) ||
			m.(core.Digester).Digest() != twin.(core.Digester).Digest() {
			t.Errorf("%d accounts: the state differs from one without failures", size)
		}
	}
}

func TestRestoreIsExact(t *testing.T) {
	m, restored := must(open()), must(open())
	apply(m, "fill", 1)
	snapshot := bytesOf(m)
	if err := restored.Restore(bytes.NewReader(snapshot)); err != nil {
		t.Fatal(err)
	}
	want := "&{9223372036854775807 1970-01-01 00:00:01.000000001 +0000 UTC []} true"
	if got := show(restored.Query(call("show", 0))); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, s := range []gomachine.Spec{
		{Name: "other", State: bank{}}, {Name: "bank", State: struct{ Empty map[string]bool }{}},
	} {
		if err := must(gomachine.New(s)).Restore(bytes.NewReader(snapshot)); err == nil {
			t.Errorf("%+v has read the snapshot", s)
		}
	}
}

func TestSnapshotHasItsFormat(t *testing.T) {
	m := must(gomachine.New(gomachine.Spec{Name: "m", State: map[string]int{"b": 2, "a": 1}}))
	want := "tidelock go 1 m\n\x19\xf2\xa1\xaa\x96\x70\x88\x4f\x82\xa1a\x01\xa1b\x02"
	if got := string(bytesOf(m)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStateThatRefersToItselfStopsTheMachine(t *testing.T) {
	_, err := must(open()).Apply(nil, []core.Entry{{Data: call("knot")}})
	if err == nil || !strings.Contains(err.Error(), "refers to itself") {
		t.Errorf("got %v", err)
	}
}

func TestTimeWithAZoneIsLogged(t *testing.T) {
	var log bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	apply(must(open()), "zone")
	if want := "opened: a time in the zone X"; !strings.Contains(log.String(), want) {
		t.Errorf("got %q, want %q", &log, want)
	}
}

// mixed has an encoder and a decoder that do not belong together.
type mixed int

func (mixed) MarshalBinary() ([]byte, error) { return nil, nil }
func (*mixed) UnmarshalText([]byte) error    { return nil }

// priced embeds a type that encodes itself, and has an encoding that takes precedence.
type priced struct {
	big.Int
	Currency string
}

func (p *priced) MarshalBinary() ([]byte, error) { return []byte(p.Currency + p.String()), nil }

func (p *priced) UnmarshalBinary(b []byte) error {
	p.Currency = string(b[:3])
	return p.UnmarshalText(b[3:])
}

func TestStateThatWouldChangeIsRefused(t *testing.T) {
	type amount struct {
		big.Int
		Currency string
	}
	type host struct {
		netip.Addr
		//lint:ignore U1000 it only has to exist
		port int
	}
	type wrapped struct{ amount }
	for _, c := range []struct {
		state any
		want  string
	}{
		{struct{ A amount }{}, "A: a gomachine_test.amount would not be encoded whole"},
		{[]host{}, "host would not be encoded whole"},
		{wrapped{}, "wrapped would not be encoded whole"},
		{[]struct{ time.Time }{}, "Time: an embedded time.Time would not be restored"},
		{[]struct{ *big.Int }{}, "Int: an embedded *big.Int would not be restored"},
		{[]struct{ big.Float }{}, "big.Float would lose its precision"},
		{struct{ P **int }{}, "P: a **int that points to nil"},
		{struct{ P *[]int }{}, "P: a *[]int that points to nil"},
		{[]*map[int]int{}, "that points to nil"},
		{struct{ F *big.Float }{}, "F: at a restart, a big.Float would lose its precision"},
		{[]net.IP{}, "net.IP would lose its length"},
		{[]mixed{}, "encoded as encoding.BinaryMarshaler, but decoded as encoding.TextUnmarshaler"},
		{map[string]big.Int{}, "a big.Int in a map cannot be encoded; use a *big.Int"},
		{map[string]struct{ N [2]big.Int }{}, "N: a big.Int in a map"},
	} {
		_, err := gomachine.New(gomachine.Spec{Name: "m", State: c.state})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T: got %v, want %q", c.state, err, c.want)
		}
	}
}

func TestTypesThatEncodeThemselvesOutliveAFailure(t *testing.T) {
	type state struct {
		Price  *priced
		Sums   map[netip.Addr]*big.Int
		Lists  map[int][]big.Int
		Simple struct{ big.Int }
	}
	m := must(gomachine.New(gomachine.Spec{
		Name: "m", State: state{},
		Commands: map[string]any{
			"set": func(s *state) {
				s.Price = &priced{*big.NewInt(5), "EUR"}
				s.Sums = map[netip.Addr]*big.Int{netip.IPv6Loopback(): big.NewInt(6)}
				s.Lists = map[int][]big.Int{1: {*big.NewInt(7)}}
				s.Simple.SetInt64(8)
			},
			"fail": func(*state) error { return errOverdrawn },
		},
		Queries: map[string]any{"show": func(s *state) string {
			return fmt.Sprint(s.Price.Currency, &s.Price.Int, s.Sums, &s.Lists[1][0], &s.Simple.Int)
		}},
	}))
	apply(m, "set")
	apply(m, "fail")
	if got, want := show(m.Query(call("show"))), "EUR5 map[::1:6] 7 8"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSharedPointersAreLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	m := must(open())
	apply(m, "fill", 3)
	if log.Len() > 0 {
		t.Errorf("without shared pointers: got %s", &log)
	}
	apply(m, "share")
	apply(m, "share")
	if strings.Count(log.String(), "two pointers to one gomachine_test.account") != 1 {
		t.Errorf("got %s", &log)
	}
}

func TestRefusalsAreWords(t *testing.T) {
	m := must(open())
	for _, c := range [][2]string{
		{apply(m, "add", 1), "bad_arguments: add: amount is missing"},
		{apply(m, "add", 1, nil), "bad_arguments: add: amount: nil does not fit into int32"},
		{apply(m, "add", 1, 1<<31), "bad_arguments: add: amount: 2147483648 does not fit into int32"},
		{apply(m, "close", 1, 2), "bad_arguments: close(id: integer) takes 1 arguments, got 2"},
		{apply(m, "put", 1, map[string]any{"x": 1}), `bad_arguments: put: account: ` +
			`gomachine_test.account has no field "x"`},
		{apply(m, "all"), `unknown_command: bank has no command "all"; it is a query`},
		{apply(m, "@push"), "unknown_command: the machine bank is written in Go, and has no script"},
		{show(m.Query(call("x"))), `unknown_query: bank has no query "x"; it has: all, get, show`},
		{show(m.Query(call("get", 1))), "error: the query get has panicked: runtime error: " +
			"invalid memory address or nil pointer dereference"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestCommandsKnowTheirCallAndHaveActions(t *testing.T) {
	m := must(open())
	e := core.Entry{Position: core.Position{Index: 7}, Time: 1_002_999_999, Data: call("who")}
	results := must(m.(core.UserApplier).ApplyAs(nil, []core.Entry{e}, []string{"ann"}))
	if got, want := show(results[0]), "{1970-01-01 00:00:01.002 +0000 UTC 7 ann}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	got, _ := m.(interface {
		ActionOf([]byte, bool) (core.Action, string)
	}).ActionOf(call("add"), false)
	if want := (core.Action{Kind: access.Command, Name: "add"}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDescriptionHasTheGoTypes(t *testing.T) {
	d := must(open()).(core.Describer).Describe()
	add, _ := d.Find("add", false)
	put, _ := d.Find("put", false)
	got := []string{add.Signature(), add.Doc, add.Result.Type, add.File, put.Annotation(1).Type}
	if want := []string{
		"add(id: integer, amount: integer)", "pays in.",
		"{ balance: integer, opened: integer, tags: string[]? }?", "gomachine_test.go",
		"{ balance: integer?, opened: integer?, tags: string[]? }",
	}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNewNamesTheMistake(t *testing.T) {
	type hidden struct{ n int }
	type sparse struct {
		M map[int]int `msgpack:",omitempty"`
	}
	query := func(signature string, f any) gomachine.Spec {
		return gomachine.Spec{State: 0, Queries: map[string]any{signature: f}}
	}
	for want, s := range map[string]gomachine.Spec{
		"it is nil":                     {},
		"A.n: the field would be lost":  {State: struct{ A []hidden }{[]hidden{{n: 1}}}},
		"would hold another type":       {State: map[string]any{}},
		"M: with omitempty":             {State: sparse{}},
		"a signature must be":           query("a(b", func(*int) {}),
		"want a non-nil function":       query("a", 1),
		"must be *int":                  query("a", func(int) {}),
		"names 0 parameters":            query("a", func(*int, int) {}),
		"parameter b is named twice":    query("a(b, b)", func(*int, int, int) {}),
		"a query cannot take a Context": query("a", func(*int, gomachine.Context) {}),
		"a client cannot send a error":  query("a(b)", func(*int, error) {}),
		"must return a result, an erro": query("a", func(*int) (_, _ int) { return }),
		"as error, not *core.Failure":   query("a", func(*int) *core.Failure { return nil }),
	} {
		s.Name = "m"
		if _, err := gomachine.New(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// BenchmarkCommand applies one command at a time to a state of 10,000 accounts.
func BenchmarkCommand(b *testing.B) {
	for name, amount := range map[string]int{"succeeds": 1, "fails": -1} {
		b.Run(name, func(b *testing.B) {
			m, e := must(open()), []core.Entry{{Data: call("add", 1, amount)}}
			apply(m, "fill", 10_000)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				must(m.Apply(nil, e))
				if i%256 == 0 { // as at a checkpoint
					m.(core.Digester).Digest()
				}
			}
		})
	}
}

// TestConformanceSeesWhatOnlyAQueryShows has a state whose snapshots lack the zone of a time.
func TestConformanceSeesWhatOnlyAQueryShows(t *testing.T) {
	s := machinetest.Subject{
		Open: open, Commands: [][]byte{call("add", 2, 1), call("zone"), call("plain")},
		Queries: [][]byte{call("show", 1)},
	}
	for _, c := range machinetest.Checks() {
		if c.Name != "FailureLeavesNoTrace" && c.Name != "RestoreReplaces" {
			continue
		}
		if err := s.Verify(c); err == nil || !strings.Contains(err.Error(), "query 0: got") {
			t.Errorf("%s: got %v, want a query that differs", c.Name, err)
		}
	}
}
