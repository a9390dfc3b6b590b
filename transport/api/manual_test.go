package api

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestManualListsEachErrorUnderItsStatus compares the table of errors with the outcomes.
func TestManualListsEachErrorUnderItsStatus(t *testing.T) {
	page, err := os.ReadFile("../../docs/clients/http.md")
	if err != nil {
		t.Fatal(err)
	}
	outcomes := []Outcome{
		OutcomeOf(&core.Failure{Code: "error"}), OutcomeOf(&core.Failure{Code: "limit"}),
		OutcomeOf(os.ErrInvalid), // any other error
	}
	for _, o := range Outcomes {
		outcomes = append(outcomes, o.Outcome)
	}
	for _, o := range Refusals {
		outcomes = append(outcomes, o)
	}
	for _, o := range outcomes {
		row := fmt.Sprintf("(?m)^\\| [\\d, ]*%d[\\d, ]* \\|[^|]*`%s`", o.HTTP, o.Name)
		if !regexp.MustCompile(row).Match(page) {
			t.Errorf("docs/clients/http.md lacks %s under %d", o.Name, o.HTTP)
		}
	}
}
