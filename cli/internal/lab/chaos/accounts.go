package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// accounts are the records of the billing machine and of its provider after a run.
type accounts struct {
	Accepted []string           // the invoices that subscribers were told of
	Invoices map[string]invoice // by id
	Provider providerBooks
}

// invoice is a row of the machine.
type invoice struct {
	Euros, Status string
	Attempt       int
	Payment       string // the id of the charge
}

// providerBooks is the answer of the provider to GET /books.
type providerBooks struct {
	Payments []providerPayment
	Due      int `json:"webhooks_due"`
	Accepted int `json:"webhooks_accepted"`
	Failed   int `json:"webhooks_failed"`
}

// providerPayment is an attempt to charge an invoice.
type providerPayment struct {
	ID, Status string
	Amount     int
	Metadata   struct{ Invoice, Attempt string }
}

// isSettled reports whether no answer or webhook is outstanding.
func (a *accounts) isSettled() bool {
	return a.Provider.Due == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(a.Invoices)),
		func(i invoice) bool { return i.Status == "charging" })
}

func (a *accounts) judge(v *testcluster.Verdicts) {
	paid, err := a.checkCharges()
	v.Judge("charges", err, "%d of %d invoices are paid, each by one charge of its amount; the "+
		"others have none", paid, len(a.Invoices))
	v.Judge("records", a.checkRecords(), "each of %d payments is one attempt of an invoice, and has "+
		"ended it; all %d acknowledged invoices exist", len(a.Provider.Payments), len(a.Accepted))
	err = nil
	if a.Provider.Due > 0 {
		err = fmt.Errorf("%d were never accepted", a.Provider.Due)
	}
	v.Judge("webhooks", err, "%d accepted, two for each payment; %d attempts failed",
		a.Provider.Accepted, a.Provider.Failed)
}

// checkCharges compares each invoice with the payments for it that have succeeded.
func (a *accounts) checkCharges() (paid int, err error) {
	charges := map[string][]string{}
	for _, p := range a.Provider.Payments {
		if id := p.Metadata.Invoice; p.Status == "succeeded" {
			charges[id] = append(charges[id], fmt.Sprintf("%s of %d.%02d", p.ID, p.Amount/100, p.Amount%100))
		}
	}
	for id, i := range a.Invoices {
		var want []string
		if i.Status == "paid" {
			want, paid = []string{i.Payment + " of " + i.Euros}, paid+1
		}
		if !slices.Equal(charges[id], want) {
			err = cmp.Or(err, fmt.Errorf("invoice %s is %s, and has the charges %v, want %v", id, i.Status,
				charges[id], want))
		}
	}
	if paid == 0 {
		err = cmp.Or(err, errors.New("no invoice is paid"))
	}
	return paid, err
}

// checkRecords compares all payments with the attempts that the machine has made.
func (a *accounts) checkRecords() error {
	attempts := map[string]int{}
	for _, p := range a.Provider.Payments {
		id := p.Metadata.Invoice
		if _, ok := a.Invoices[id]; !ok {
			return fmt.Errorf("payment %s is for the unknown invoice %q", p.ID, id)
		}
		if attempts[id]++; p.Metadata.Attempt != strconv.Itoa(attempts[id]) {
			return fmt.Errorf("payment %d for invoice %s is its attempt %s", attempts[id], id,
				p.Metadata.Attempt)
		}
	}
	for id, i := range a.Invoices {
		if i.Status == "charging" || i.Attempt != attempts[id] {
			return fmt.Errorf("invoice %s is %s in attempt %d, and has %d payments", id, i.Status, i.Attempt,
				attempts[id])
		}
	}
	for _, id := range a.Accepted {
		if _, ok := a.Invoices[id]; !ok {
			return fmt.Errorf("the acknowledged invoice %s is lost", id)
		}
	}
	return nil
}
