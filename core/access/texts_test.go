package access_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core/access"
)

func TestCreatedTokenIsOnlyThatOfASuccessfulCreation(t *testing.T) {
	for r, want := range map[access.Record]string{
		{Action: "token create ann 0123abcd"}:                             "0123abcd",
		{Action: "token create ann 0123abcd", Failure: access.CodeExists}: "",
		{Action: "token revoke 0123abcd"}:                                 "",
	} {
		if got, ok := r.CreatedToken(); got != want || ok != (want != "") {
			t.Errorf("%+v: got %q, %t, want %q", r, got, ok, want)
		}
	}
}
