package installed

import (
	"bytes"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// addTimes sets core.Description.Named and core.Function.Declared, if a parameter has a time.
func (r *describer) addTimes(d *core.Description) {
	namesTime := func(f bundle.File) bool { return bytes.Contains(f.Text, []byte(valuetype.Time)) }
	if !slices.ContainsFunc(r.sources, namesTime) {
		return
	}
	r.enforcedTypes() // for resolve
	functions, named := slices.Clone(d.Functions), map[string]string{}
	isWalked := map[string]bool{}
	var walk comments.Walk
	for i, f := range functions {
		if f.Annotations == nil {
			continue
		}
		functions[i].Declared = map[string]string{}
		for n, a := range r.resolve(f) {
			if a.Type == "" || f.Annotations[n].Type != "" { // it has no names
				continue
			}
			functions[i].Declared[f.Parameters[n]] = a.Type
			if isWalked[a.Type] {
				continue
			}
			isWalked[a.Type] = true
			for _, t := range walk.Names(r.names().OrAny(a.Type)) {
				named[t.String()] = t.Shape().Definition.String()
			}
		}
	}
	if named[valuetype.Time] != "" {
		d.Functions, d.Named = functions, named
	}
}
