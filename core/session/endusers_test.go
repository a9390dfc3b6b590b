package session

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// asEndUser stamps an entry for an end user of the issuer app.
func asEndUser(subject string, checked core.Index, e core.Entry) core.Entry {
	e = as("app", checked, "", e)
	s, content, _ := new(access.Policy).DecodeStamp(e.Data)
	s.User, s.Claims = "app:"+subject, `{"n":`+fmt.Sprint(e.Index)+`}`
	e.Data = append(s.Append(nil), content...)
	return e
}

func TestSessionsAndKeysBelongToAnEndUser(t *testing.T) {
	var entries []core.Entry
	var want []string
	add := func(e core.Entry, result string) {
		entries, want = append(entries, e), append(want, result)
	}
	w, done, ann := &writer{}, show(core.Result{}), strings.Repeat("a", access.MaxSubject)
	add(w.changeAt(3, access.AddUser, "root"), done)
	add(w.changeAt(3, access.AddUser, "app"), done)
	add(w.changeAt(3, access.Enable, ""), done)
	add(asEndUser(ann, 3, w.open()), "id4")
	add(asEndUser(ann, 3, w.call(4, 1, 0, "a")), "1")
	add(asEndUser("bob", 3, w.call(4, 1, 0, "a")), CodeExpired)
	add(as("app", 3, "", w.call(4, 1, 0, "a")), CodeExpired)
	add(asEndUser(ann, 3, w.keyed("k", "a")), "2")
	add(asEndUser("bob", 3, w.keyed("k", "a")), "3")
	add(asEndUser(ann, 3, w.keyed("k", "a")), "2")
	add(w.changeAt(3, access.RemoveUser, "app"), done)
	add(asEndUser(ann, 3, w.plain("a")), access.CodeOutdated)
	add(w.changeAt(3, access.AddUser, "app"), done) // index 13
	add(asEndUser(ann, 13, w.call(4, 1, 0, "a")), CodeExpired)
	add(asEndUser(ann, 13, w.keyed("k", "a")), "4")
	applyBothWays(t, entries, want)
}

// claimsTape also records the claims of commands.
type claimsTape struct {
	userTape
	claims []string
}

func (m *claimsTape) ApplyWithClaims(
	dst []core.Result, e []core.Entry, users, claims []string,
) ([]core.Result, error) {
	m.claims = append(m.claims, claims...)
	return m.ApplyAs(dst, e, users)
}

func TestMachineGetsTheClaimsOfEachCommand(t *testing.T) {
	w, inner := &writer{}, &claimsTape{}
	m := Wrap(inner)
	apply(t, m, w.plain("a"), asEndUser("ann", 0, w.plain("a")), as("bob", 0, "", w.plain("a")))
	apply(t, m, asEndUser("eve", 0, w.plain("a")), w.plain("a"))
	const want = `[ app:ann bob app:eve ] [ {"n":2}  {"n":4} ]`
	if got := fmt.Sprint(inner.users, inner.claims); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
