package log

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestSavingWarnsOfEntriesThatAreLeftOut(t *testing.T) {
	for _, c := range []struct {
		o     Options
		to    core.Index
		warns bool
	}{
		{Options{save: "a.snap"}, 7, true},
		{Options{save: "a.snap"}, 9, false},
		{Options{save: "a.snap", To: 7}, 7, false},
		{Options{}, 7, false},
	} {
		var said strings.Builder
		c.o.Err = &said
		c.o.warnOfLeftOut(c.to, 9)
		if strings.Contains(said.String(), "committed: 2.") != c.warns || !c.warns && said.Len() > 0 {
			t.Errorf("%+v: got %q", c, &said)
		}
	}
}
