package api

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// The messages are replicated results, so they never change.
func TestRefusedVersionIsReworded(t *testing.T) {
	for stored, want := range map[string]string{
		"a.lua: version 2, want one above 3, which runs": "a.lua has version 2, but the cluster runs " +
			"version 3; a push needs a higher version",
		"a runs in version 9 of the language, want one above": "a already runs in version 9 of the " +
			"language; an upgrade needs a higher version",
	} {
		f := &core.Failure{Code: "version", Message: stored}
		if got := BodyOf(f); got.Error != "version" || got.Message != want || f.Message != stored {
			t.Errorf("got %+v, want the message %q", got, want)
		}
		if got := BodyOf(&core.Failure{Code: "mine", Message: stored}); got.Message != stored {
			t.Errorf("the message of a script has become %q", got.Message)
		}
	}
}
