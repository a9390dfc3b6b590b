package api

import (
	"maps"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Times is the description of a script, with the parsed types of core.Function.Declared.
type Times struct {
	core.Description
	names  *valuetype.Names
	byText *sync.Map // of *valuetype.Type
}

// TimesOf returns the Times of a description. The types of a script are parsed once.
func (m *Machine) TimesOf(d core.Description) *Times {
	t, last := &Times{Description: d}, m.times.Load()
	if last != nil && last.Installed == d.Installed && maps.Equal(last.Named, d.Named) {
		t.names, t.byText = last.names, last.byText
	} else {
		t.names, t.byText = valuetype.NamesOf(d.Named), new(sync.Map)
	}
	m.times.Store(t)
	return t
}

// NamesOf returns the classes and aliases in the types of a description.
func (m *Machine) NamesOf(d core.Description) *valuetype.Names { return m.TimesOf(d).names }

// LastTimes returns the last result of TimesOf, which may be outdated, or nil.
func (m *Machine) LastTimes() *Times { return m.times.Load() }

// Append is valuetype.Type.AppendTimes for a type in core.Function.Declared, or an empty text.
func (t *Times) Append(dst []byte, declared string, encoded []byte) []byte {
	if declared == "" {
		return append(dst, encoded...)
	}
	parsed, ok := t.byText.Load(declared)
	if !ok {
		parsed, _ = t.byText.LoadOrStore(declared, t.names.OrAny(declared))
	}
	return parsed.(*valuetype.Type).AppendTimes(dst, encoded)
}
