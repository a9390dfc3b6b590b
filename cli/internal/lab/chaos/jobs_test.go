package main

import (
	"strings"
	"testing"
	"time"
)

func TestLostAndDoubledJobsAreNoticed(t *testing.T) {
	op := func(kind, job string, at time.Duration, fate Fate) operation {
		return operation{Kind: kind, Key: "q", Member: job, Call: at, Return: at + 1, Fate: fate}
	}
	add, take := op("add", "a", 5, Acked), op("take", "a", 6, Acked)
	for _, c := range []struct {
		history []operation
		want    string
	}{
		{[]operation{add, take, op("add", "b", 7, Unknown)}, ""},
		{[]operation{add, op("take", "", 6, Unknown)}, ""},
		{[]operation{add, op("take", "", 6, Refused)}, "is lost"},
		{[]operation{op("take", "", 1, Unknown), add}, "is lost"},
		{[]operation{add, op("add", "b", 5, Acked), op("take", "", 6, Unknown)}, "is lost"},
		{[]operation{add, take, take}, "taken twice"},
		{[]operation{op("add", "a", 5, Refused), take}, "not added"},
	} {
		err := accountFor(c.history)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want %q", c.history, err, c.want)
		}
	}
}
