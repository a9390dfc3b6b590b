//go:build sdk

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

// journal names the numbers that a writer appends on a machine with testdata/journal.lua.
type journal struct{ Machine, Writer string }

// appended is the outcome of a command of order.py or order.mjs.
type appended struct {
	journal
	Number      int    // ascends in the order in which a writer starts its commands
	Place       int    // the result, or zero after an error
	Error       string // the class and the code
	IsUnordered bool   // the manual lets the command change places
}

func journalScript(t *testing.T) string {
	script, err := filepath.Abs("testdata/journal.lua")
	if err != nil {
		t.Fatal(err)
	}
	return script
}

// readJournal returns the entries that the machine has appended.
func readJournal[Entry any](t *testing.T, j journal, n *Node, token string) (entries []Entry) {
	for {
		status, text, err := n.ask(t.Context(), "POST", "/v1/machines/"+j.Machine+"/queries/after",
			fmt.Sprintf("[%q,%d]", j.Writer, len(entries)),
			http.Header{"Authorization": {"Bearer " + token}, "Raft-Timeout": {"20s"}})
		var page struct{ Value []Entry }
		if err != nil || status != http.StatusOK || json.Unmarshal([]byte(text), &page) != nil {
			t.Fatalf("%v: got %d, %s, %v", j, status, text, err)
		}
		if len(page.Value) == 0 {
			return entries
		}
		entries = append(entries, page.Value...)
	}
}

// checkJournal compares the applied numbers with the outcomes, which are in the order of their
// starts. An Unknown command may be missing or late, but no command is applied twice.
func checkJournal(numbers []int, outcomes []appended) error {
	places := map[int]int{}
	for i, number := range numbers {
		if places[number] != 0 {
			return fmt.Errorf("command %d was applied at %d and at %d", number, places[number], i+1)
		}
		places[number] = i + 1
	}
	var last appended
	for _, o := range outcomes {
		switch {
		case strings.HasPrefix(o.Error, "Refused") && places[o.Number] != 0:
			return fmt.Errorf("command %d was refused, but applied", o.Number)
		case o.Error != "":
		case o.Place != places[o.Number] || o.Place == 0:
			return fmt.Errorf("command %d has returned %d, want %d", o.Number, o.Place, places[o.Number])
		case o.IsUnordered:
		case o.Place < last.Place:
			return fmt.Errorf("command %d was applied before command %d", o.Number, last.Number)
		default:
			last = o
		}
	}
	return nil
}

func TestSDKCheckOfJournalsNoticesFaults(t *testing.T) {
	for name, c := range map[string]struct {
		numbers  []int
		outcomes []appended
	}{
		"twice":         {[]int{1, 1}, []appended{{Number: 1, Place: 2}}},
		"unknown twice": {[]int{1, 1}, []appended{{Number: 1, Error: expiredSession}}},
		"refused":       {[]int{1}, []appended{{Number: 1, Error: "Refused no"}}},
		"lost":          {nil, []appended{{Number: 1, Place: 1}}},
		"swapped":       {[]int{2, 1}, []appended{{Number: 1, Place: 2}, {Number: 2, Place: 1}}},
	} {
		if checkJournal(c.numbers, c.outcomes) == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}
