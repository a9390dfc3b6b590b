package why

import (
	"io/fs"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// The manual lists the declared severities, and so does diagnose.Counts if nothing is found.
func TestUnreadableDirectoryHasADeclaredSeverity(t *testing.T) {
	for err, severity := range map[error]string{
		plugins.ErrUnknown: diagnose.Warning,
		fs.ErrPermission:   diagnose.Error,
	} {
		want := diagnose.Count{Cause: "unreadable", Severity: severity}
		f := badDirectory(1, "data", err, elsewhere{})
		if f.Cause != want.Cause || f.Severity != severity {
			t.Errorf("%v: got %s %s, want %s %s", err, f.Severity, f.Cause, severity, want.Cause)
		}
		if !slices.Contains(diagnose.Counts(nil, nil), want) {
			t.Errorf("%s is not declared with the severity %s", want.Cause, severity)
		}
	}
}
