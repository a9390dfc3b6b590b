package pending

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestUserWhoCannotSeeTheOriginalNeedsForce(t *testing.T) {
	err := refusal(&core.Failure{Code: core.CodeForbidden, Message: "no"})
	if !core.IsDenied(err) || !strings.Contains(err.Error(), "add --force") {
		t.Errorf("got %v, want a refusal that names --force", err)
	}
}
