package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	longNumber  = "1234567890123456.78"
	longRefusal = "has more than 17 significant digits; send it as text"
)

// sendLongNumber sends a number at each entrance, and returns the answers by a description of it.
func sendLongNumber(l *lagging, number string) map[string]string {
	const people = `"ann","bob",`
	line := `{"command":"pay","args":[` + people + number + `]}`
	answers := map[string]string{}
	for _, request := range [][2]string{
		{"/commands/pay", `[` + people + number + `]`},
		{"/commands/pay", `{"from":"ann","to":"bob","amount":` + number + `}`},
		{"/commands/pay?from=ann&to=bob&amount:=" + number, ""},
		{"/commands/pay?from=ann&to=bob&amount=" + number, ""},
		{"/batch", line},
		{"/batches", token("") + "\n" + line},
	} {
		_, got := ask(l.t, "POST", l.url+"/v1"+request[0], request[1])
		answers[request[0]+" "+request[1]] = got
	}
	return answers
}

func TestNumberWithTooManyDigitsIsRefusedFromVersion13(t *testing.T) {
	l := newLagging(t, 12)
	l.apply(scripting.EncodePush(bank(2, "from, to, amount", "number"), l.hash()))
	l.look()
	want := func(number, want string) {
		t.Helper()
		for request, got := range sendLongNumber(l, number) {
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", request, got, want)
			}
		}
	}
	want(longNumber, "ann pays bob number")

	l = newLagging(t, 12)
	l.apply(scripting.EncodePushIn(bank(2, "from, to, amount", "number"), l.hash(), 13))
	want(longNumber, longRefusal) // although the node still describes version 12
	l.look()
	want(longNumber, longRefusal)
	want("0.30000000000000004", "ann pays bob number")
	want("19.900000000000000000000", "ann pays bob number")
}

func TestLongNumberEndsOnlyItsOwnLine(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		const line = `{"query":"get","args":[{"a":[` + longNumber + `]}]}`
		b.expect("null; 400 malformed refused; null", getA, line, getA)
		follow := `{"follow":"get","args":[` + longNumber + `]}`
		if a := b.start("/streams", follow)(); !strings.Contains(a.String(), "malformed") {
			t.Errorf("a stream: got %v, want a refusal", a)
		}
	})
}
