package httpapi

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// readDates replaces the JSON of a JavaScript Date by milliseconds where a function declares a
// tidelock.Time. The log has the number, so replicas of every version agree.
func (x *exchange) readDates(a *arguments, name string, isQuery bool, level core.ReadLevel) error {
	hasDate := func(a byname.Argument) bool { return valuetype.MayHaveDate(a.Value) }
	if !valuetype.MayHaveDate(a.list) && !slices.ContainsFunc(a.named, hasDate) {
		return nil
	}
	d, err := api.Describe(x.request.Context(), x.machine.Service)
	f, isKnown := d.Find(name, isQuery)
	mayBeOld := isQuery && (level == core.Stale || level == core.Bounded)
	if mayBeNew := !isKnown && d.Language > 0; mayBeNew && !mayBeOld {
		d, err = x.describeNow()
		f, _ = d.Find(name, isQuery)
	}
	if err != nil || d.Named == nil {
		return err
	}
	for i, named := range a.named {
		t := x.machine.DeclaredType(d, f.Declared[named.Name])
		a.named[i].Value = t.AppendTimes(nil, named.Value)
	}
	r, list := value.NewReader(a.list), make([]byte, 0, len(a.list))
	for _, parameter := range f.Parameters[:min(a.count, len(f.Parameters))] {
		start := r.Pos()
		if err := r.Skip(); err != nil {
			return err
		}
		list = x.machine.DeclaredType(d, f.Declared[parameter]).AppendTimes(list, a.list[start:r.Pos()])
	}
	a.list = append(list, a.list[r.Pos():]...)
	return nil
}
