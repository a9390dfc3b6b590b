package restore

import (
	"strings"
	"testing"
)

func TestAdviceToBeginAnewNamesTheOriginalState(t *testing.T) {
	for url, want := range map[string]string{
		"file:///b/1.snap": "tidelock restore file:///b/1.snap --at latest",
		"":                 "add one of its backups to the URL",
	} {
		got := (&record{URL: url}).anew()
		if !strings.Contains(got, want) || !strings.Contains(got, "now leads to this attempt") {
			t.Errorf("got %s\nwant %q", got, want)
		}
	}
}
