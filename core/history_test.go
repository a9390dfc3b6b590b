package core_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestHistoryRoundTrip(t *testing.T) {
	want := core.History{ID: 0xfedcba9876543210, After: 7, From: 80}
	data := want.Encode()
	text := `{"history":"fedcba9876543210","continues":"0000000000000007","from":80}`
	if string(data) != text {
		t.Errorf("encoded as %s, want %s", data, text)
	}
	if got := core.DecodeHistory(data); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, none := range []string{
		"", "no JSON", `{"recovered":true}`, `{"history":"x"}`, `{"continues":"7"}`,
	} {
		if got := core.DecodeHistory([]byte(none)); got != (core.History{}) {
			t.Errorf("%q: got %+v, want none", none, got)
		}
	}
}

func TestHistoryIsContinuedOnlyByItsSuccessor(t *testing.T) {
	first, stranger := core.History{ID: 1}, core.History{ID: 2}
	successor := core.History{ID: 3, After: 1, From: 9}
	for _, c := range []struct{ before, next, want core.History }{
		{core.History{}, first, first},
		{core.History{}, successor, successor},
		{first, core.History{}, first},
		{first, stranger, first},
		{first, successor, successor},
		{stranger, successor, stranger},
		{core.History{ID: 3}, successor, successor},
	} {
		if got := c.before.Continue(c.next); got != c.want {
			t.Errorf("%+v, then %+v: got %+v, want %+v", c.before, c.next, got, c.want)
		}
	}
}

func TestHistoryKnowsTwoAncestors(t *testing.T) {
	first, second := core.History{ID: 1}, core.History{ID: 2, After: 1}
	third, sibling := second.Next(), core.History{ID: 4, After: 1}
	if !third.DescendsFrom(1) || !third.DescendsFrom(2) || first.DescendsFrom(0) ||
		sibling.DescendsFrom(2) {
		t.Errorf("wrong descent among %+v, %+v, %+v and %+v", first, second, third, sibling)
	}
	for _, h := range []core.History{first, second, third} {
		if !h.IsRelatedTo(sibling) || !sibling.IsRelatedTo(h) || h.IsRelatedTo(core.History{ID: 9}) {
			t.Errorf("wrong relatives of %+v", h)
		}
	}
}
