package whole

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func (y tenancy) history(machine string) core.HistoryID {
	return must(y.Host(1).OnMachine(y.t.Context(), machine)).History().ID
}

// trail returns the users and actions of the audit trail.
func (y tenancy) trail() (lines []string) {
	var records []access.Record
	data := y.asRoot(core.RequestAccess, access.Encode(access.Request{Audit: true}))
	y.Check(json.Unmarshal(data, &records))
	for _, r := range records {
		lines = append(lines, r.User+" "+r.Action)
	}
	return lines
}

func TestAuditTrailHasTheCallsCommandsOfOperatorsAndTheirRefusals(t *testing.T) {
	withFleet(t, 1, newBank(t).configure, func(t *testing.T, f *fleet) {
		y := guarded(f)
		y.ask(directory.Request{Verb: directory.Create, Name: "a", Script: []byte(payer)})
		y.says("root", "1", "calls drop bank:9-1 --on-machine a", "no_call")
		y.says("root", "1", "calls resume --on-machine a", "OK")
		want := []string{"root machine create a", "root on machine a: calls drop bank:9-1",
			"root on machine a: calls drop bank:9-1 (refused: no_call)",
			fmt.Sprint("root on machine a: calls resume ", y.history("a"))}
		got := y.trail()
		if got = got[slices.Index(got, want[0]):]; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
