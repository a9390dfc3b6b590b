package script

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/prose"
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
	return nil, c.refuseFunction(c.leaves)
}

// checkFunctions is checkFunction for each step of a longer way, so that the rollback is refused
// before its first step.
func (c *change) checkFunctions(running answer, way []scripting.Earlier) error {
	if len(way) == 1 || c.skipsFunction || c.skipsChecks {
		return nil
	}
	later := earlierOf(running)
	for _, earlier := range way {
		switch version, err := leftOverVersion(later, earlier); {
		case err != nil:
			c.remark(fmt.Sprintf("the functions rollback on the way were not compared beforehand, so "+
				"the rollback may stop at a version in between: %v", err))
		case version != 0:
			return c.refuseFunction(version)
		}
		later = earlier
	}
	return nil
}

// leftOverVersion returns the version of later if its function rollback is left over from earlier,
// and otherwise 0. It asks a local machine without data.
func leftOverVersion(later, earlier scripting.Earlier) (int64, error) {
	if name := []byte("rollback"); !bytes.Contains(later.Text, name) ||
		!bytes.Contains(earlier.Text, name) {
		return 0, nil
	}
	query, err := scripting.EncodeCall(reserved.Losses, earlier.Name, earlier.Text, earlier.Mark())
	if err != nil {
		return 0, err
	}
	m, err := scripting.New(later.Source, scripting.Config{Readers: 1, Language: later.Language})
	if err != nil {
		return 0, err
	}
	defer m.Close()
	result := m.Query(query)
	if result.Failure != nil {
		return 0, result.Failure
	}
	losses, err := govalue.Decode[map[string]any](result.Value)
	if notes, _ := losses["notes"].([]any); !slices.ContainsFunc(notes, isLeftOver) {
		return 0, err
	}
	return int64(m.Version()), nil
}

// refuseFunction returns the refusal of the left-over function of a version.
func (c *change) refuseFunction(version int64) error {
	where, how := "runs", "go back only one version, with"
	if version != c.leaves {
		where, how = "is on the way back", fmt.Sprintf("go back with --to %d, and then", version)
	}
	return &refusal{prose.Refusal(scripting.Refused, fmt.Sprintf("version %d %s, and its function "+
		"rollback would undo the work of the version before it too, whose steps it has kept",
		version, where),
		fmt.Sprintf("if version %d has rewritten no data, %s --to %d --skip-function", version, how,
			version-1),
		"otherwise push a mended version, and do not go back",
		"if the function is right, add --skip-checks")}
}
