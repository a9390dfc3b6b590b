package connect

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestReportHidesTokensExceptInTheFailureOfAScript(t *testing.T) {
	const text = "not tl.ada.ABCDEFGHIJKLMNOPQRSTUVW234"
	for want, err := range map[string]error{
		"not (a token)": errors.New(text),
		text:            &core.Failure{Code: "conflict", Message: text},
	} {
		var asJSON, asProse strings.Builder
		var o Options
		o.Out, o.Err = &asJSON, &asProse
		if err := errors.Join(o.reportJSON(err, 0), o.reportProse(err, 0)); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(asJSON.String(), want) || !strings.Contains(asProse.String(), want) {
			t.Errorf("got %s and %s, want %q in both", &asJSON, &asProse, want)
		}
	}
}
