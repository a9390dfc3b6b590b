package script

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// maxNamedMisfits is the number of rows of a collection that a message describes.
const maxNamedMisfits = 3

// misfits are the rows of a collection that do not have the type which the new version declares.
type misfits struct {
	collection string
	isChecked  bool
	count      int64
	first      []string
}

func (m *misfits) String() string { return m.describe(maxNamedMisfits) }

// describe names at most n rows.
func (m *misfits) describe(n int) string {
	return fmt.Sprintf("rows of '%s' that do not fit their type: %d; %s", m.collection, m.count,
		strings.Join(m.first[:min(len(m.first), n)], "; "))
}

// addMisfits adds those of a page of a trial.
func (c *change) addMisfits(page answer) {
	for _, found := range page.list("misfits") {
		name := fmt.Sprint(found["collection"])
		if n := len(c.misfits); n == 0 || c.misfits[n-1].collection != name {
			c.misfits = append(c.misfits, &misfits{collection: name, isChecked: found["checked"] == true})
		}
		m := c.misfits[len(c.misfits)-1]
		m.count += found.number("count")
		first, _ := found["first"].([]any)
		for _, text := range first[:min(len(first), maxNamedMisfits-len(m.first))] {
			m.first = append(m.first, fmt.Sprint(text))
		}
	}
}

// checkUpgradedRows refuses an upgrade if rows do not fit a type that it would enforce. The entry
// itself reads only small maps. An upgrade converts no rows, so its trial is that of a rollback.
func (c *change) checkUpgradedRows(ctx context.Context) error {
	trial := c.towards(scripting.Earlier{Source: c.src, Language: c.language})
	trial.checkServices = func([]string) error { return nil } // the script calls them already
	_, err := trial.tryRows(ctx)
	trial.meter.Clear()
	i := slices.IndexFunc(trial.misfits, func(m *misfits) bool { return m.isChecked })
	if err != nil || i < 0 {
		return err
	}
	return &refusal{&core.Failure{Code: scripting.Refused,
		Message: trial.misfits[i].String() + "; push a version that corrects them"}}
}

// judgeMisfits refuses the push if rows of a checked map do not fit, and warns of other such rows.
// A trial reads the rows before migrate. So if the new version has that function, a plan decides
// about the maps that are small enough for it.
func (c *change) judgeMisfits(ctx context.Context, migrates bool) error {
	var mended, refusals []string
	if migrates && slices.ContainsFunc(c.misfits, func(m *misfits) bool { return m.isChecked }) {
		report, err := c.tryPush(ctx, c.src, c.language)
		if err != nil {
			return err
		}
		checked, _ := report["checked"].(string)
		mended = strings.Fields(checked)
	}
	for _, m := range c.misfits {
		switch {
		case !m.isChecked && migrates:
			c.note("before migrate, " + m.String())
		case !m.isChecked:
			c.note(m.String())
		case !migrates:
			refusals = append(refusals, m.String())
		case !slices.Contains(mended, m.collection):
			refusals = append(refusals, "before migrate, "+m.String()+"; the map is too large to be read "+
				"again after migrate")
		}
	}
	if refusals == nil {
		return nil
	}
	remedy := "; correct them with convert"
	if slices.ContainsFunc(c.misfits, func(m *misfits) bool {
		return slices.Contains(c.converting, m.collection)
	}) {
		remedy = "; the running version is still converting rows, so " + awaitAdvice + ", or correct " +
			"them with convert"
	}
	return &core.Failure{Code: scripting.Refused, Message: strings.Join(refusals, "; ") + remedy}
}
