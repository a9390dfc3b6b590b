package scripting

import (
	"cmp"
	"encoding/hex"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// filesQuery shows the source of any script.
const filesQuery = names.Files

// listFiles answers filesQuery.
func (v *view) listFiles(a *arguments) core.Result {
	if f := a.end(); f != nil {
		return core.Result{Failure: f}
	}
	i := v.installed
	if !i.Exists() {
		return script.NotInstalled()
	}
	sources, _ := bundle.Unbundle(i.Text) // it was loaded
	var files []any
	for _, f := range sources {
		files = append(files,
			map[string]any{"name": cmp.Or(f.Module, i.Name) + ".lua", "text": string(f.Text)})
	}
	return reply(map[string]any{
		"name": i.Name, "version": i.Version, "language": i.Language, "index": uint64(i.Index),
		"hash": hex.EncodeToString(i.Hash[:]), "files": files,
	})
}
