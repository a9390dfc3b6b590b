package change

import (
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/inspect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// outcome is the result of a change in JSON.
type outcome struct {
	Leader string     `json:"leader,omitempty"`
	Index  core.Index `json:"index,omitempty"`
	Plan   bool       `json:"plan,omitempty"` // nothing was changed
	core.ChangeReport
	Start  string   `json:"start,omitempty"` // how to start the node that was added
	Notes  []string `json:"notes,omitempty"` // what replaces the placeholders in Start
	added  core.NodeID
	leader core.NodeID

	isRunning bool   // the added node answers, so a person needs no Start
	certName  string // see certName
}

// Text implements connect.Result.
func (o outcome) Text(w io.Writer) error {
	var b strings.Builder
	if o.Plan {
		quote.Fprintf(&b, "nothing was changed; the plan is:\nbefore  %s\nafter   %s\n",
			words(o.Before), words(o.After))
		if o.Joint {
			b.WriteString("needs   a majority of the voters before, and one of the voters after\n")
		}
		if wouldStop(o.ChangeReport) {
			quote.Fprintf(&b, "refused, even with --force: %s\n", o.Refused)
		} else if o.Refused != "" {
			quote.Fprintf(&b, "refused without --force: %s\n", o.Refused)
		}
	} else {
		quote.Fprintf(&b, "OK leader=%d index=%d\n%s\n", o.leader, o.Index, words(o.After))
	}
	if err := inspect.MemberTable(&b, o.Members, o.leader, true); err != nil {
		return err
	}
	if o.Start != "" && !o.isRunning {
		quote.Fprintf(&b, "\nstart it with:\n  %s\n", o.Start)
		for _, note := range o.Notes {
			quote.Fprintf(&b, "%s\n", note)
		}
		if o.certName != "" {
			quote.Fprintf(&b, "its certificate needs the name %s and the same CA as the other nodes\n",
				o.certName)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// wouldStop reports whether a change could not be committed, so that no flag allows it.
func wouldStop(r core.ChangeReport) bool { return r.Before.Spare < 0 || r.After.Spare < 0 }

// words formats a strength.
func words(s core.Strength) string {
	text := english.Plural(s.Voters, "voter", "")
	if s.Answer < s.Voters {
		text += fmt.Sprintf(" (%d not answering)", s.Voters-s.Answer)
	}
	if s.Spare < 0 {
		return text + fmt.Sprintf(", but a write needs %d", s.Majority)
	}
	return text + ", tolerates " + english.Plural(s.Spare, "failure", "")
}
