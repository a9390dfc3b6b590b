//go:build sdk

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const objection = "Refused objection" // the error of the functions object and doubt

// signedEntry is what the command sign of testdata/journal.lua appends.
type signedEntry struct {
	Number    int
	Signature string
}

// signedCall is the outcome of a call of many_users.py or many-users.mjs. Its Number is unique, and
// the calls of its Writer keep their order.
type signedCall struct {
	appended
	User, Tenant string
	Function     string
	Answer       string // the signature in the result, or the message of the error
	IsCancelled  bool   // the driver has given it little time
}

// signature returns the name that the machine must give the call.
func (c signedCall) signature() string { return fmt.Sprint(c.User, "/", c.Tenant, " ", c.Number) }

// hasExpectedOutcome reports whether the call has ended as its function does, or with an error for
// which the call itself gives a reason.
func (c signedCall) hasExpectedOutcome(isRevoked bool) bool {
	mustFail := c.Function == "object" || c.Function == "doubt"
	switch {
	case c.Error == "":
		return !mustFail
	case c.Error == objection:
		return mustFail
	case strings.HasSuffix(c.Error, " forbidden"):
		return isRevoked
	}
	return c.IsCancelled
}

// checkSignatures compares the journal with the calls, which are in the order of their starts. No
// entry from revokedAt on may be the leaver's.
func checkSignatures(entries []signedEntry, calls []signedCall, revokedAt int) error {
	commands, byWriter := map[int]signedCall{}, map[string][]appended{}
	for _, c := range calls {
		isSigned := c.Error == "" || c.Error == objection
		if isSigned && c.Answer != c.signature() {
			return fmt.Errorf("call %q has got the answer of %q", c.signature(), c.Answer)
		}
		if c.Function == "sign" {
			commands[c.Number] = c
			byWriter[c.Writer] = append(byWriter[c.Writer], c.appended)
		}
	}
	var numbers []int
	for i, e := range entries {
		switch c := commands[e.Number]; {
		case e.Signature != c.signature():
			return fmt.Errorf("command %q was applied as %q", c.signature(), e.Signature)
		case c.User == leaver && i >= revokedAt:
			return fmt.Errorf("command %q was applied after the revocation", e.Signature)
		}
		numbers = append(numbers, e.Number)
	}
	for writer, outcomes := range byWriter {
		if err := checkJournal(numbers, outcomes); err != nil {
			return fmt.Errorf("%s: %w", writer, err)
		}
	}
	return nil
}

func TestSDKCheckOfSignaturesNoticesFaults(t *testing.T) {
	entries := []signedEntry{{1, "ann/acme 1"}, {2, "leaver/ 2"}, {3, "ann/other 3"}}
	calls := []signedCall{
		{appended{Number: 1, Place: 1}, "ann", "acme", "sign", "ann/acme 1", false},
		{appended{Number: 2, Place: 2}, leaver, "", "sign", "leaver/ 2", false},
		{appended{Number: 3, Error: expiredSession}, "ann", "other", "sign", "", false},
		{appended{Number: 4}, "ann", "other", "greet", "ann/other 4", false},
		{appended{Number: 5, Error: objection}, "bo", "acme", "object", "bo/acme 5", false},
	}
	if err := checkSignatures(entries, calls, 2); err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(c []signedCall){
		"another's result":     func(c []signedCall) { c[0].Answer = c[1].Answer },
		"another's query":      func(c []signedCall) { c[3].Answer = "ann/acme 4" },
		"another's error":      func(c []signedCall) { c[4].Answer = "ann/acme 5" },
		"in the wrong tenant":  func(c []signedCall) { c[2].Tenant = "acme" },
		"refused, but applied": func(c []signedCall) { c[2].Error = "Refused cancelled" },
		"out of order":         func(c []signedCall) { c[0], c[1] = c[1], c[0] },
	} {
		spoiled := slices.Clone(calls)
		spoil(spoiled)
		if checkSignatures(entries, spoiled, 2) == nil {
			t.Errorf("%s: got no error", name)
		}
	}
	if checkSignatures(entries, calls, 1) == nil {
		t.Error("applied after the revocation: got no error")
	}
}
