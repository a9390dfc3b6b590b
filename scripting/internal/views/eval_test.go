package views

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestEvalDoesNotPrintItsFailure(t *testing.T) {
	got := newView(t, installed.NewestLanguage).evaluate(`error("b")`, time.Hour).Failure
	if got == nil || got.Error() != "error: eval:1: b" {
		t.Errorf("got %v", got)
	}
}

func TestLongestEvalHoldsUpNoLargeQuery(t *testing.T) {
	v := newView(t, installed.NewestLanguage)
	watcher := &lockWatcher{installed: v.installed, isAlone: true}
	ask(t, v, watcher, names.Eval, strings.Repeat(" ", names.MaxEvalBytes-1)+"1")
	if watcher.isAlone {
		t.Error("the evaluation has held the lock of large queries")
	}
}

func TestEvalEndsWithItsTimeOrItsClient(t *testing.T) {
	const endless = `while true do pcall(function() while true do end end) end`
	v := newView(t, installed.NewestLanguage)
	got := fmt.Sprint(v.evaluate(endless, 0).Failure)
	if !strings.HasPrefix(got, "limit: eval: more than") {
		t.Errorf("without time: got %s", got)
	}
	v.request = &core.Request{Caller: &leaver{patience: 3}}
	if got := fmt.Sprint(v.evaluate(endless, time.Hour).Failure); !strings.Contains(got, "abandoned") {
		t.Errorf("without a client: got %s", got)
	}
}
