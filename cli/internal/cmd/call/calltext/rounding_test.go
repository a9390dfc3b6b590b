package calltext

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
)

func TestNumberThatWouldBeRoundedIsNotSent(t *testing.T) {
	const long = "1234567890123456.78"
	for word, isRefused := range map[string]bool{
		long: true, "-1234567890123456.01": true, "0.12345678901234567891": true,
		"90071992547409.93": true, "1234567890123456.780000": true, "0.10000000000000001": false,
		"10.50": false, "0.1": false, "-0.0": false, "1200": false, "1.50E3": false, "inf": false,
		"9007199254740992": false, `"` + long + `"`: false, "+" + long: false, "null": false,
	} {
		var isSent bool
		err := Try(connect.Command("pay"), []string{"ann", word},
			func() (core.Description, error) { return core.Description{}, nil },
			func(connect.Call) error { isSent = true; return nil })
		if isSent == isRefused || isRefused && !strings.Contains(err.Error(), `write '"`+word) {
			t.Errorf("%s: got %v, want a refusal: %t", word, err, isRefused)
		}
		_, err = FromWords([]string{"call", "pay", word}, core.Description{})
		if (err != nil) != isRefused {
			t.Errorf("%s in a line: got %v, want a refusal: %t", word, err, isRefused)
		}
	}
}
