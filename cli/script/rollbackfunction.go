package script

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/prose"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// isLeftOver reports whether a note of the query losses says that a function rollback is left over
// from an earlier version.
func isLeftOver(note any) bool {
	return strings.HasSuffix(fmt.Sprint(note), " [repeated-rollback]") // the name of the warning
}

// checkFunction refuses a function rollback of the running script that is left over. It returns the
// notes that apply.
func (c *change) checkFunction(notes []any) ([]any, error) {
	switch {
	case c.skipsFunction:
		return slices.DeleteFunc(notes, isLeftOver), nil
	case c.skipsChecks || !slices.ContainsFunc(notes, isLeftOver):
		return notes, nil
	}
	return nil, refuseFunction(c.leaves, "runs", "go back only one version, with")
}

// checkFunctionsBetween is checkFunction for the scripts that a way passes, so that a rollback is
// refused before its first step.
func (c *change) checkFunctionsBetween(way []scripting.Earlier) error {
	if c.skipsFunction || c.skipsChecks {
		return nil
	}
	for i, between := range way[:len(way)-1] {
		if version, ok := hasLeftOverFunction(between, way[i+1]); ok {
			return refuseFunction(version, "is on the way back",
				fmt.Sprintf("go back with --to %d, and then", version))
		}
	}
	return nil
}

// hasLeftOverFunction compares two scripts in a machine without data, and returns the version of
// the later one. It leaves a script that this program cannot load to checkFunction.
func hasLeftOverFunction(later, earlier scripting.Earlier) (version int64, ok bool) {
	if !bytes.Contains(later.Text, []byte("rollback")) {
		return 0, false
	}
	m, err := scripting.New(later.Source, scripting.Config{Readers: 1, Language: later.Language})
	if err != nil {
		return 0, false
	}
	defer m.Close()
	query, err := scripting.EncodeCall(reserved.Losses, earlier.Name, earlier.Text, earlier.Mark())
	if err != nil {
		return 0, false
	}
	losses, err := govalue.Decode[map[string]any](m.Query(query).Value)
	notes, _ := losses["notes"].([]any)
	return int64(m.Version()), err == nil && slices.ContainsFunc(notes, isLeftOver)
}

// refuseFunction returns the refusal of the left-over function of a version. where says where that
// version is, and how begins the advice to skip its function.
func refuseFunction(version int64, where, how string) error {
	return &refusal{prose.Refusal(scripting.Refused, fmt.Sprintf("version %d %s, and its function "+
		"rollback would undo the work of the version before it too, whose steps it has kept",
		version, where),
		fmt.Sprintf("if version %d has rewritten no data, %s --to %d --skip-function", version, how,
			version-1),
		"otherwise push a mended version, and do not go back",
		"if the function is right, add --skip-checks")}
}
