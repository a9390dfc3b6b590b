package script

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// maxNamedMisfits is the number of rows of a collection that a message describes.
const maxNamedMisfits = 3

// addMisfits adds the misfits of a page of a trial to those of the earlier pages.
func addMisfits(all, page []deploy.Misfits) []deploy.Misfits {
	for _, found := range page {
		if len(all) == 0 || all[len(all)-1].Collection != found.Collection {
			all = append(all, deploy.Misfits{Collection: found.Collection, IsChecked: found.IsChecked})
		}
		m := &all[len(all)-1]
		m.Count += found.Count
		m.First = append(m.First, found.First[:min(len(found.First), maxNamedMisfits-len(m.First))]...)
	}
	return all
}

// checkRows refuses the change if rows of a checked map lack their type, and warns of other such
// rows. The trial has read them before the migrations, so if any run, the plan decides about the
// maps that are small enough for it.
func (c *change) checkRows(context.Context) error {
	when := ""
	if c.trial.Migrates && c.report.Hash == "" { // it is called again after the plan
		return nil
	} else if c.trial.Migrates {
		when = "before the migrations, "
	}
	var problems []string
	for _, m := range c.trial.Misfits {
		text := fmt.Sprintf("%srows of '%s' that do not fit their type: %d; %s", when, m.Collection,
			m.Count, strings.Join(m.First, "; "))
		switch {
		case c.trial.Migrates && slices.Contains(strings.Fields(c.report.Checked), m.Collection):
		case !m.IsChecked:
			c.note(text)
		default:
			problems = append(problems, text)
		}
	}
	switch text := strings.Join(problems, "; "); {
	case text == "":
		return nil
	case c.next.IsRollback:
		return refuse("the earlier version cannot run on this data: %s; correct the rows, or push a "+
			"mended version", text)
	case c.next.IsUpgrade:
		return refuse("%s; push a version that corrects them", text)
	default:
		return refuse("%s; correct them with the convert of a migration", text)
	}
}
