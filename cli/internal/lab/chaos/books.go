package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// books have what the payment service and the cluster know at the end of a run with -orders. The
// first history is 0, and each restore begins the next from a backup of the one before.
type books struct {
	Charges  []charge           // all requests
	Restored []map[string]order // Restored[i]: the orders with which history i+1 began, by reference
	Orders   map[string]order   // at the end
	Accepted map[string]int     // acknowledged commands pay of the last history, by reference
	Revenue  int
}

// order is a row of orders.lua. No reference is used twice, in any history.
type order struct {
	ID       int      `msgpack:"id"`
	Ref      string   `msgpack:"ref"`
	Customer string   `msgpack:"customer"`
	Status   string   `msgpack:"status"`
	Total    int      `msgpack:"total"`
	Currency string   `msgpack:"currency"`
	Payments []answer `msgpack:"payments"`
}

// attempts returns the number of calls that were made for an order.
func (o order) attempts() int {
	if o.Status == "paying" {
		return len(o.Payments) + 1
	}
	return len(o.Payments)
}

// answer is an answer of the payment service, as the script stores it.
type answer struct {
	Status int    `msgpack:"status"`
	Charge string `msgpack:"charge"`
}

// answerTo returns the final answer to all requests with a key. One key in five is declined.
func answerTo(key string) answer {
	if crc32.ChecksumIEEE([]byte(key))%5 == 0 {
		return answer{Status: http.StatusPaymentRequired}
	}
	return answer{http.StatusOK, "ch_" + key}
}

// payment is the body of a call.
type payment struct {
	Ref             string
	Attempt, Amount int
}

// charge is a request to the payment service.
type charge struct {
	payment
	Key     string
	History int  // the history that sent it
	IsEarly bool // it arrived before calls resume
}

// isLost reports whether the call of a request was made after a backup that was then restored. No
// cluster can know of such a charge; an operator has to refund it.
func (b *books) isLost(c charge) bool {
	for _, orders := range b.Restored[c.History:] {
		if orders[c.Ref].attempts() < c.Attempt {
			return true
		}
	}
	return false
}

// keys returns the key of each payment that is not lost. No payment may have two, and no key may
// stand for two payments, whether lost or not.
func (b *books) keys() (map[payment]string, error) {
	keys, payments := map[payment]string{}, map[string]payment{}
	for _, c := range b.Charges {
		if p, ok := payments[c.Key]; ok && p != c.payment || c.Key == "" {
			return nil, fmt.Errorf("the key %q stands for %+v and %+v", c.Key, p, c.payment)
		}
		payments[c.Key] = c.payment
		if b.isLost(c) {
			continue
		}
		if key, ok := keys[c.payment]; ok && key != c.Key {
			return nil, fmt.Errorf("%+v has the keys %s and %s", c.payment, key, c.Key)
		}
		keys[c.payment] = c.Key
	}
	return keys, nil
}

// oneKey checks that a paid order was charged under exactly one key, and any other under none.
func (b *books) oneKey() error {
	keys, err := b.keys()
	if err != nil {
		return err
	}
	charged := map[string]int{}
	for p, key := range keys {
		if o := b.Orders[p.Ref]; p.Attempt > o.attempts() || p.Amount != o.Total {
			return fmt.Errorf("%+v was sent, and the order is %+v", p, o)
		}
		if answerTo(key).Charge != "" {
			charged[p.Ref]++
		}
	}
	for ref, o := range b.Orders {
		if n := charged[ref]; n > 1 || (n == 1) != (o.Status == "paid") {
			return fmt.Errorf("%s is %s, and was charged under %d keys", ref, o.Status, n)
		}
	}
	return nil
}

// oneAnswer checks that each payment has got the answer to its key, once, and that no acknowledged
// one is missing.
func (b *books) oneAnswer() error {
	keys, err := b.keys()
	if err != nil {
		return err
	}
	revenue := 0
	for ref, o := range b.Orders {
		if o.Status == "paying" {
			return fmt.Errorf("%s got no answer", ref)
		}
		for i, got := range o.Payments {
			if key, ok := keys[payment{ref, i + 1, o.Total}]; !ok || got != answerTo(key) {
				return fmt.Errorf("answer %d of %s is %+v, and its request had the key %q", i+1, ref, got, key)
			}
		}
		if o.Status == "paid" {
			revenue += o.Total
		}
	}
	for ref, n := range b.Accepted {
		if len(b.Restored) > 0 {
			n += b.Restored[len(b.Restored)-1][ref].attempts()
		}
		if got := len(b.Orders[ref].Payments); got < n {
			return fmt.Errorf("%s has %d answers to %d acknowledged payments", ref, got, n)
		}
	}
	if revenue != b.Revenue {
		return fmt.Errorf("the revenue is %d, and the paid orders sum to %d", b.Revenue, revenue)
	}
	return nil
}

// silence checks that no restored cluster has sent a request before calls resume.
func (b *books) silence() error {
	for _, c := range b.Charges {
		if c.IsEarly {
			return fmt.Errorf("history %d has sent %+v before calls resume", c.History, c.payment)
		}
	}
	return nil
}

// converted checks that all orders have the form of version 2.
func (b *books) converted() error {
	for ref, o := range b.Orders {
		if o.Currency != "EUR" {
			return fmt.Errorf("%s has the currency %q", ref, o.Currency)
		}
	}
	return nil
}

// tally counts what the checks have judged.
type tally struct {
	paid, answers int
	repeated      int // requests that were not the first with their key
	across        int // keys that several histories have sent
	lost          int // lost keys
	pending       int // calls in restored backups
}

func (b *books) tally() (t tally) {
	for _, o := range b.Orders {
		t.answers += len(o.Payments)
		if o.Status == "paid" {
			t.paid++
		}
	}
	last := map[string]int{} // history, by key
	for _, c := range b.Charges {
		history, isRepeated := last[c.Key]
		switch last[c.Key] = max(history, c.History); {
		case isRepeated:
			t.repeated++
			if c.History > history {
				t.across++
			}
		case b.isLost(c):
			t.lost++
		}
	}
	for _, orders := range b.Restored {
		for _, o := range orders {
			t.pending += o.attempts() - len(o.Payments)
		}
	}
	return t
}

// judge adds the verdicts. A check that had nothing to judge has not passed.
func (b *books) judge(v *testcluster.Verdicts) {
	t := b.tally()
	needs := func(n int, what string, err error) error {
		if err == nil && n == 0 {
			return errors.New("nothing was checked: " + what)
		}
		return err
	}
	v.Judge("one key", needs(t.across, "no call was sent before and after a restore", b.oneKey()),
		"%d paid orders; %d of %d requests repeated a key, %d across a restore; %d keys were lost "+
			"with their history", t.paid, t.repeated, len(b.Charges), t.across, t.lost)
	v.Judge("one answer", needs(t.paid, "no order was paid", b.oneAnswer()),
		"%d answers for %d orders, revenue %d", t.answers, len(b.Orders), b.Revenue)
	v.Judge("silence", needs(t.pending, "no backup had a pending call", b.silence()),
		"%d restores with %d pending calls, no request before calls resume", len(b.Restored), t.pending)
	v.Judge("conversion", b.converted(), "all orders have a currency")
}
