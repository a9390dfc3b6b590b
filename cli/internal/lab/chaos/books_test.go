package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// keyThat returns a key with a prefix that the service accepts or declines.
func keyThat(isAccepted bool, prefix string) string {
	for n := 0; ; n++ {
		if key := fmt.Sprint(prefix, n); (answerTo(key).Charge != "") == isAccepted {
			return key
		}
	}
}

// goodBooks has one restore. Order a was pending in the backup. b was paid after the backup, and
// after the restore declined and paid again. c was placed after the backup, and d never paid.
func goodBooks() *books {
	a, b1, b2 := keyThat(true, "a"), keyThat(false, "b"), keyThat(true, "b")
	row := func(ref, status string, payments ...answer) order {
		return order{Ref: ref, Status: status, Total: 5, Currency: "EUR", Payments: payments}
	}
	sent := func(history int, ref string, attempt int, key string) charge {
		return charge{payment: payment{ref, attempt, 5}, Key: key, History: history}
	}
	return &books{
		Charges: []charge{
			sent(0, "a", 1, a), sent(0, "b", 1, keyThat(true, "lost")), sent(0, "c", 1, "c"),
			sent(1, "a", 1, a), sent(1, "b", 1, b1), sent(1, "b", 2, b2), sent(1, "b", 2, b2),
		},
		Restored: []map[string]order{{"a": row("a", "paying"), "b": row("b", "open")}},
		Orders: map[string]order{
			"a": row("a", "paid", answerTo(a)), "b": row("b", "paid", answerTo(b1), answerTo(b2)),
			"d": row("d", "open"),
		},
		Accepted: map[string]int{"b": 2}, Revenue: 10,
	}
}

func TestWrongBooksFail(t *testing.T) {
	edit := func(ref string, f func(*order)) func(*books) {
		return func(b *books) {
			o := b.Orders[ref]
			f(&o)
			b.Orders[ref] = o
		}
	}
	for fails, spoilers := range map[string]map[string]func(*books){
		"": {"nothing is wrong": func(*books) {}},
		"one key": {
			"a restore changes a key":    func(b *books) { b.Charges[3].Key += "x" },
			"a retry changes a key":      func(b *books) { b.Charges[6].Key += "x" },
			"a lost key is used again":   func(b *books) { b.Charges[2].Key = b.Charges[5].Key },
			"a charge without an order":  func(b *books) { b.Charges[2].History = 1 },
			"two attempts are charged":   func(b *books) { b.Charges[4].Key = keyThat(true, "x") },
			"no call outlived a restore": func(b *books) { b.Charges = b.Charges[1:] },
			"a charge of another amount": edit("a", func(o *order) { o.Total++ }),
			"paid without a charge":      edit("d", func(o *order) { o.Status = "paid" }),
			"charged and not paid":       edit("a", func(o *order) { o.Status = "open" }),
		},
		"one answer": {
			"a payment is forgotten":    func(b *books) { b.Accepted["a"] = 1 },
			"revenue is added twice":    func(b *books) { b.Revenue += 5 },
			"an answer never comes":     edit("d", func(o *order) { o.Status = "paying" }),
			"the answer of another key": edit("a", func(o *order) { o.Payments[0].Charge = "x" }),
			"an answer is applied twice": edit("a", func(o *order) {
				o.Payments = append(o.Payments, o.Payments[0])
			}),
		},
		"silence": {
			"a request before resume":      func(b *books) { b.Charges[3].IsEarly = true },
			"no backup had a pending call": func(b *books) { clear(b.Restored[0]) },
		},
		"conversion": {"a row is not converted": edit("d", func(o *order) { o.Currency = "" })},
	} {
		for name, spoil := range spoilers {
			var verdicts testcluster.Verdicts
			var out strings.Builder
			b := goodBooks()
			spoil(b)
			b.judge(&verdicts)
			if passed := verdicts.Print(&out); passed != (fails == "") ||
				!passed && !strings.Contains(out.String(), "FAIL  "+fails) {
				t.Errorf("%s: got\n%swant a failure of %q", name, &out, fails)
			}
		}
	}
}
