package access

import (
	"strings"
	"testing"
)

const goldenEndUser = "\x05TLOCKUS\x82\xac\x02\x07app:ann\x04note\x07{\"a\":1}"

func TestStampOfEndUser(t *testing.T) {
	want := Stamp{OfSession, 300, "app:ann", "note", `{"a":1}`, 0}
	if got := want.Append(nil); string(got) != goldenEndUser {
		t.Errorf("got %q, want %q", got, goldenEndUser)
	}
	got, rest, _ := new(Policy).DecodeStamp([]byte(goldenEndUser + "rest"))
	if got != want || string(rest) != "rest" {
		t.Errorf("got %v and %q", got, rest)
	}
	long := func(n int) string { return strings.Repeat("a", n) }
	for s, want := range map[Stamp]bool{
		{Content: OfCommand, User: long(MaxEndUser), Claims: long(MaxClaims)}: true,
		{Content: OfCommand, User: long(MaxEndUser + 1), Claims: "{}"}:        false,
		{Content: OfCommand, User: "a:b", Claims: long(MaxClaims + 1)}:        false,
		{Content: OfCommand, User: long(MaxName + 1)}:                         false,
		{Content: OfChange, User: "a:b", Claims: "{}"}:                        false,
	} {
		if _, _, ok := new(Policy).DecodeStamp(s.Append(nil)); ok != want {
			t.Errorf("content %d, %d and %d bytes: got %v", s.Content, len(s.User), len(s.Claims), ok)
		}
	}
}
