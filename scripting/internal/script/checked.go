package script

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// leniency says which undeclared fields a stored row may have when its script takes over.
type leniency struct {
	all   bool
	under *rowtype.Type // if not nil, those that this type does not declare either
}

// Succeed prepares CheckRow for the rows that another script has left. With lua.Rules.KeptFields,
// a row may have an undeclared field
//
//   - if the other script has checked the collection, and does not declare the field either;
//   - after a rollback, unless the other script lacks a field of s and no function rollback has
//     mended the rows. The undeclared field may then be that field under a new name.
func (s *Script) Succeed(other *Script, isMended bool) {
	if !s.Rules.KeptFields || s.RowTypes == nil {
		return
	}
	s.leniency = make([]leniency, len(s.Collections))
	for number, c := range s.Collections {
		l, t := &s.leniency[number], s.RowType(number)
		var was *rowtype.Type
		if i := other.Number(c.Name); i >= 0 {
			was = other.RowType(i)
			if other.Collections[i].IsChecked {
				l.under = was
			}
		}
		l.all = t != nil && s.Version < other.Version && (isMended || was == nil || was.DeclaresAllOf(t))
	}
}

// CheckRow checks a row against its declared type within the limit of steps of a call, but outside
// of one. val is what s reads for the stored row. CheckRow returns the steps, and a nil Misfit for
// a row that fits or has no type.
func (s *Script) CheckRow(number int, stored, val string) (steps int, _ *rowtype.Misfit) {
	var l leniency
	if s.leniency != nil {
		l = s.leniency[number]
	}
	return s.checkRow(number, stored, val, l)
}

// CheckConverted is CheckRow for a conversion that stores val, which is a write.
func (s *Script) CheckConverted(number int, stored, val string) (steps int, _ *rowtype.Misfit) {
	var l leniency
	if s.Rules.KeptFields {
		l.under = s.RowType(number)
	}
	return s.checkRow(number, stored, val, l)
}

func (s *Script) checkRow(number int, stored, val string, l leniency) (int, *rowtype.Misfit) {
	t, r, limit := s.RowType(number), value.NewReader(Raw(val)), int(s.Limits().Steps)
	if t == nil {
		return 0, nil
	}
	kept := rowtype.Kept{All: l.all, InAnyClass: true}
	steps, misfit := t.CheckKeeping(&r, limit, &kept)
	if misfit == nil || l.all || l.under == nil {
		return steps, misfit
	}
	steps += kept.Add(l.under, Raw(stored), limit)
	if kept.Len() == 0 {
		return steps, misfit
	}
	again, misfit := t.CheckKeeping(&r, limit, &kept)
	return steps + again, misfit
}
