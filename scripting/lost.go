package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// LostKeys describes a table that version 6 of the language has encoded without some of its keys.
// It happens to a list with as many holes as other keys. A correction would make replicas differ,
// so only later versions have one.
type LostKeys struct {
	Index core.Index `json:"index,omitempty"` // the command's index; zero: a query
	Place string     `json:"place"`           // "file:line", or the function that returned the table

	// Into is row, result, event, timer, json.encode or msgpack.pack.
	Into       string `json:"into"`
	Collection string `json:"collection,omitempty"` // if Into is row
	Key        string `json:"key,omitempty"`        // if Into is row; as a literal

	// Fields has up to 32 lost keys as key=value. Long strings are cut, and tables are not shown.
	Fields []string `json:"fields"`
}

// OnLostKeys has f called for each table that loses keys in a call that succeeds. Queries call it
// from several goroutines. It changes no result and no price. OnLostKeys is called before the
// machine is used.
func (m *Machine) OnLostKeys(f func(LostKeys)) {
	i := m.installed.Load()
	i.OnLoss = nil
	if f != nil {
		i.OnLoss = func(e *core.Entry, loss script.Loss) { f(lostKeysOf(e, loss)) }
	}
	i.ReportLosses(m.writer)
}

// lostKeysOf describes a loss in an entry or, if e is nil, in a query.
func lostKeysOf(e *core.Entry, loss script.Loss) LostKeys {
	lost := LostKeys{Place: loss.Place, Into: loss.Into, Collection: loss.Collection, Key: loss.Key}
	if e != nil {
		lost.Index = e.Index
	}
	for _, f := range loss.Fields {
		lost.Fields = append(lost.Fields, f.Key+"="+f.Value)
	}
	return lost
}
