package installed

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// addTimes sets core.Description.Named and core.Function.Declared, if a time is enforced.
func (r *describer) addTimes(d *core.Description) {
	if !d.ChecksTypes {
		return
	}
	functions, named := slices.Clone(d.Functions), map[string]string{}
	isWalked := map[string]bool{}
	var walk comments.Walk
	for i, f := range functions {
		functions[i].Declared = map[string]string{}
		for n, class := range r.classesOf(&f) {
			if class == nil {
				continue
			}
			a := f.Annotations[n]
			functions[i].Declared[f.Parameters[n]] = a.Type
			if isWalked[a.Type] {
				continue
			}
			isWalked[a.Type] = true
			for _, t := range walk.Names(class.Declared) {
				named[t.String()] = t.Shape().Definition.String()
			}
		}
	}
	if named[valuetype.Time] != "" {
		d.Functions, d.Named = functions, named
	}
}
