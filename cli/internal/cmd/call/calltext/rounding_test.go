package calltext

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestTryWarnsOfRoundedNumbers(t *testing.T) {
	const long = "1234567890123456.78"
	try := func(word string, answer error) string {
		var stderr strings.Builder
		_ = Try(&stderr, connect.Command("pay"), []string{"ann", word},
			func() (core.Description, error) { return core.Description{}, nil },
			func(connect.Call) error { return answer })
		return stderr.String()
	}
	want := "warning: argument 2 is rounded to the number 1234567890123456.8; to pass all its " +
		`digits as a string, write '"` + long + `"'` + "\n"
	if got := try(long, nil); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := try(long, &core.Failure{Code: scripting.BadArguments}); got != "" {
		t.Errorf("a refused call: got %q", got)
	}
	for word, warns := range map[string]bool{
		"-1234567890123456.01": true, "0.12345678901234567891": true,
		"10.50": false, "0.1": false, "-0.0": false, "1200": false, "1.50E3": false, "inf": false,
		"9007199254740992": false, `"` + long + `"`: false, "+" + long: false, "null": false,
	} {
		if got := try(word, nil); (got != "") != warns {
			t.Errorf("%s: got %q, want a warning: %t", word, got, warns)
		}
	}
}
