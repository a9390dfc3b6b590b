package behaviour

import (
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestEndUsersLearnNothingOfReservedTopics(t *testing.T) {
	const script = `return { name = "p", version = 1,
	  commands = {
	    plan = function() timer.at(ctx.time(), "renew") end,
	    await = function() wait({ "@timer" }) end,
	  },
	  internal = { renew = function() fail("declined", "secret") end },
	}`
	l := installedIn(t, Source{Name: "p.lua", Text: []byte(script)}, NewestLanguage)
	l.do(encode(t, "plan"))
	since, await := int64(l.index), string(encode(t, "await"))
	ask := func(claims string) (text string) {
		for _, query := range [][]byte{
			encode(t, names.Events), encode(t, names.Events, failuresTopic),
			encode(t, names.Poll, await, true, since, markOf(failuresTopic)),
			encode(t, names.Poll, await, true, since, ""),
		} {
			text += shown1(t, l.QueryWithClaims(query, "app:ann", claims))
		}
		return text
	}
	before := ask("{}")
	l.do(Fire())
	if got := ask(""); !strings.Contains(got, "secret") {
		t.Errorf("a stored user gets %s", got)
	}
	if got := ask("{}"); got != before {
		t.Errorf("an end user gets %s, and before the timer %s", got, before)
	}
}
