package replay

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestChangeTellsNullFromMissing(t *testing.T) {
	empty := journal.Content{Value: string(value.AppendMap(nil, 0))}
	null := journal.Content{
		Value: string(value.AppendNil(value.AppendString(value.AppendMap(nil, 1), "x"))),
	}
	for change, want := range map[journal.Change]string{
		{Before: null, After: empty}: "x json.null -> nil",
		{Before: empty, After: null}: "x nil -> json.null",
	} {
		if got := showChange(change, nil); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
