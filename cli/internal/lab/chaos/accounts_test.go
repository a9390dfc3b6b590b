package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

func TestWrongAccountsFail(t *testing.T) {
	pay := func(a *accounts, id, status, invoice, attempt string) {
		p := providerPayment{ID: id, Status: status, Amount: 1405}
		p.Metadata.Invoice, p.Metadata.Attempt = invoice, attempt
		a.Provider.Payments = append(a.Provider.Payments, p)
	}
	for want, spoil := range map[string]func(*accounts){
		"":                    func(*accounts) {},
		"pi_2 of 14.05 pi_9":  func(a *accounts) { pay(a, "pi_9", "succeeded", "a", "2") },
		"the unknown invoice": func(a *accounts) { pay(a, "pi_9", "succeeded", "c", "1") },
		"is its attempt 1":    func(a *accounts) { pay(a, "pi_9", "declined", "b", "1") },
		"b is declined, and":  func(a *accounts) { a.Provider.Payments[2].Status = "succeeded" },
		"the charges []":      func(a *accounts) { a.Provider.Payments[1].Status = "declined" },
		"pi_2 of 0.01":        func(a *accounts) { a.Provider.Payments[1].Amount = 1 },
		"b is charging":       func(a *accounts) { a.Invoices["b"] = invoice{"1", "charging", 1, ""} },
		"c is lost":           func(a *accounts) { a.Accepted = []string{"c"} },
		"never accepted":      func(a *accounts) { a.Provider.Due = 1 },
	} {
		a := &accounts{Accepted: []string{"a"}, Invoices: map[string]invoice{
			"a": {"14.05", "paid", 2, "pi_2"}, "b": {"14.05", "declined", 1, ""},
		}}
		pay(a, "pi_1", "declined", "a", "1")
		pay(a, "pi_2", "succeeded", "a", "2")
		pay(a, "pi_3", "declined", "b", "1")
		spoil(a)
		var v testcluster.Verdicts
		var out strings.Builder
		a.judge(&v)
		if v.Print(&out) != (want == "") || !strings.Contains(out.String(), want) {
			t.Errorf("got\n%swant %q", &out, want)
		}
	}
}

func TestSearchFindsSecretsAndKnowsWhenItIsBlind(t *testing.T) {
	for text, want := range map[string]string{
		"known": "", "known s3cret": "has the secret", "packed": "does not even find",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "file"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := place{"files", []string{dir}, "known"}.search([]string{"s3cret"})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
