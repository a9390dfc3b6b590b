package httpapi_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/httpapi"
)

func bank(version int, parameters, amount string) scripting.Source {
	return scripting.Source{Name: "bank.lua", Text: fmt.Appendf(nil, `%s
return { name = "bank", version = %d, commands = {
  ---@param amount? %s
  pay = function(%s) return from .. " pays " .. to .. " " .. type(amount) end,
} }`, scripting.TypesDirective, version, amount, parameters)}
}

// lagging is a node whose own description stays as it was when look was last called.
type lagging struct {
	*apitest.Node
	t       *testing.T
	machine *scripting.Machine
	known   atomic.Pointer[core.Description]
	url     string
}

func newLagging(t *testing.T, language uint32) *lagging {
	first := bank(1, "from, to, amount", "integer")
	m, err := scripting.New(first, scripting.Config{Language: language})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	l := &lagging{Node: apitest.NewNode(session.Wrap(m)), t: t, machine: m}
	l.look()
	l.url = serve(t, httpapi.Config{}, l)
	return l
}

func (l *lagging) Describe() core.Description { return *l.known.Load() }
func (l *lagging) look()                      { l.known.Store(new(l.machine.Describe())) }

func (l *lagging) hash() [32]byte {
	running, _ := l.machine.Running()
	return running.Hash
}

func (l *lagging) apply(data []byte, err error) {
	l.t.Helper()
	if err == nil {
		_, err = api.Do(l.t.Context(), l.Node, core.Request{Kind: core.RequestCommand, Data: data})
	}
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *lagging) wantPay(arguments, want string, headers ...string) {
	l.t.Helper()
	_, got := ask(l.t, "POST", l.url+"/v1/commands/pay?"+arguments, "", headers...)
	if !strings.Contains(got, want) {
		l.t.Errorf("%s: got %s, want %s", arguments, got, want)
	}
}

func TestOutdatedDescriptionBindsNothing(t *testing.T) {
	for _, language := range []uint32{scripting.OldestLanguage, 6, scripting.NewestLanguage} {
		l := newLagging(t, language)
		l.wantPay("from=ann&to=bob&amount=3", "ann pays bob number")
		l.apply(scripting.EncodePush(bank(2, "note, to, from, amount", "string"), l.hash()))
		l.wantPay("from=ann&to=bob", "ann pays bob nil")
		l.wantPay("from=ann&to=bob&amount=3", "ann pays bob string")
		l.wantPay("from=ann&to=bob&note=new", "ann pays bob nil")
		l.wantPay("payer=ann", "no parameter payer; parameters: note, to, from, amount")
	}
}

func TestNamedCommandOutlivesChangesOfTheLanguage(t *testing.T) {
	l := newLagging(t, 6)
	l.wantPay("from=ann&to=bob", "ann pays bob", "Idempotency-Key: 1")
	l.apply(scripting.EncodeUpgrade(l.hash(), 7))
	l.look()
	l.wantPay("from=ann&to=bob", "ann pays bob", "Idempotency-Key: 1")
	l.wantPay("from=ann&to=cem", "key_reused", "Idempotency-Key: 1")
	l.apply(scripting.EncodeRollback(l.hash()))
	l.wantPay("from=ann&to=bob", "ann pays bob")
}

func TestMachineCountsACallWithAnUnknownName(t *testing.T) {
	l := newLagging(t, scripting.NewestLanguage)
	recorder := l.machine.Recorder()
	l.wantPay("from=ann&to=bob", "ann pays bob")
	l.wantPay("payer=ann", `"error":"malformed"`)
	want := core.CallCount{Calls: 2, Rejections: 1}
	if got := recorder.Calls().Functions; len(got) != 1 || got[0].Now != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// failingCommands is a node that answers queries, and fails each command with an error.
type failingCommands struct {
	*lagging
	err error
}

func (f failingCommands) Submit(requests []core.Request) {
	for _, r := range requests {
		if r.Kind == core.RequestCommand {
			r.Caller.Replied(r.Token, core.Reply{Err: f.err})
		} else {
			f.lagging.Submit([]core.Request{r})
		}
	}
}

func TestUnknownNameIsMalformedAlthoughTheNodeTakesNoCommand(t *testing.T) {
	for _, err := range []error{core.ErrFull, core.ErrBusy} {
		l := newLagging(t, scripting.NewestLanguage)
		l.url = serve(t, httpapi.Config{}, failingCommands{l, err})
		l.wantPay("payer=ann", "no parameter payer; parameters: from, to, amount")
	}
}
