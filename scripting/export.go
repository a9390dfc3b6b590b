package scripting

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/spool"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// SnapshotRow is a row of a collection. Its fields are encoded by package value, or empty if the
// row has none. They are valid until the next row is read.
type SnapshotRow struct {
	Map     []byte // the map's name, for a row that follows its owner
	Owner   []byte // the key of the row that owns it
	Key     []byte // empty in a state.value
	Value   []byte
	Expires []byte // in milliseconds
}

// SnapshotRows reads a snapshot of a Machine up to the end of its collections, and returns the rows
// of one as its script sees them at the time now, in milliseconds. The caller checks the snapshot
// for damage.
//
// Rows are ordered by owner and key, and each is followed by those that it owns. They are kept in
// scratch, an empty file, and can be read several times. The head has no Index.
// An unknown collection is a *core.Failure.
func SnapshotRows(
	snapshot io.Reader, collection string, now int64, scratch *os.File,
) (rows iter.Seq2[SnapshotRow, error], head names.ExportHead, err error) {
	in := bufio.NewReaderSize(snapshot, 64<<10)
	_, s, err := installed.ReadHead(in, 1, openRegistered)
	if err != nil {
		return nil, head, err
	}
	e := newExport(s, collection, now)
	if e.sections, err = spool.Copy(scratch, in, e.wants); err != nil {
		return nil, head, refused(err)
	}
	return e.rows(collection)
}

// maxPasses bounds core.BackupRequest.Passes.
const maxPasses = 2

// Export writes what SnapshotRows would return for the snapshot, in the format of
// names.WriteExport. It needs no memory for the rows. An unknown collection, and a row that
// cannot be converted, are a *core.Failure.
func (s *snapshot) Export(w io.Writer, at core.SnapshotMeta, r core.BackupRequest) error {
	if r.Passes > maxPasses {
		return script.Failed(BadArguments,
			fmt.Sprintf("an export of %d passes, at most %d", r.Passes, maxPasses)).Failure
	}
	running, err := s.installed.NewUnrecorded()
	if err != nil {
		return err
	}
	e := newExport(running, r.Collection, at.Time/1e6)
	e.sections = spool.Over(s.View)
	rows, head, err := e.rows(r.Collection)
	if err != nil {
		return err
	}
	head.Index = at.Index
	if r.Format < names.ExportsFields {
		head.Fields = nil
	}
	return names.WriteExport(w, head, r.Passes, func(yield func(names.ExportedRow, error) bool) {
		rows(func(row SnapshotRow, err error) bool {
			return yield(names.ExportedRow{row.Map, row.Owner, row.Key, row.Value, row.Expires}, err)
		})
	})
}

// rows returns the results of SnapshotRows, once sections is set.
func (e *export) rows(
	collection string,
) (_ iter.Seq2[SnapshotRow, error], head names.ExportHead, _ error) {
	if e.sections[collection] == nil || script.IsCompanion(collection) {
		all := slices.DeleteFunc(slices.Sorted(maps.Keys(e.sections)), script.IsCompanion)
		return nil, head, script.Failed(BadArguments, fmt.Sprintf("there is no collection %q; the "+
			"collections are: %s", collection, cmp.Or(strings.Join(all, ", "), "none"))).Failure
	}
	if err := e.useZoneRules(); err != nil {
		return nil, head, refused(err)
	}
	for _, name := range append([]string{e.top}, e.owned...) {
		if section := e.sections[name]; section != nil && (name != e.top || e.hasTop) {
			head.Count += section.Len
		}
	}
	if n := e.script.Number(collection); n >= 0 && !e.script.Collections[n].Single {
		if t := e.script.RowType(n); t != nil {
			head.Fields = ExportFields(t.Declared)
		}
	}
	return func(yield func(SnapshotRow, error) bool) {
		if err := e.walk(func(r SnapshotRow) bool { return yield(r, nil) }); err != nil {
			yield(SnapshotRow{}, err)
		}
	}, head, nil
}

// ExportFields returns the fields of the classes among the alternatives of a type, in their order.
func ExportFields(t *valuetype.Type) (fields []names.ExportField) {
	for _, alternative := range t.Resolved() {
		for _, f := range alternative.Shape().Fields {
			if !slices.ContainsFunc(fields, func(o names.ExportField) bool { return o.Name == f.Name }) {
				fields = append(fields, names.ExportField{Name: f.Name, IsTime: f.Type.IsTime()})
			}
		}
	}
	return fields
}

// export joins a map with its companions and with the maps that its rows own.
type export struct {
	script   *script.Script
	now      int64
	top      string   // the collection, or its owner
	hasTop   bool     // the rows of top are wanted
	owned    []string // the wanted maps within the rows of top
	sections map[string]*spool.Section
}

func newExport(s *script.Script, collection string, now int64) *export {
	e := &export{script: s, now: now, top: collection, hasTop: true}
	number := s.Number(collection)
	for i, c := range s.Collections {
		switch {
		case c.Of == 0:
		case i == number:
			e.top, e.hasTop, e.owned = s.Collections[c.Of-1].Name, false, []string{c.Name}
		case c.Of == number+1:
			e.owned = append(e.owned, c.Name)
		}
	}
	slices.Sort(e.owned)
	return e
}

// wants reports whether the export reads a collection.
func (e *export) wants(name string) bool {
	if name == script.ZonesName {
		return true
	}
	name, what, _ := strings.Cut(name, script.CompanionMark)
	return (name == e.top || slices.Contains(e.owned, name)) &&
		script.CompanionMark+what != script.LastChanges
}

// useZoneRules makes the script convert rows with the zone rules of the snapshot.
func (e *export) useZoneRules() error {
	section := e.sections[script.ZonesName]
	if section == nil {
		return nil
	}
	if section.Len > 1+libraries.MaxZones { // one row has the release
		return fmt.Errorf("%w: %d rows of zone rules", state.ErrFormat, section.Len)
	}
	space, rows := state.New([]string{script.ZonesName}), section.Open()
	for ; rows.Valid; rows.Next() {
		space.Set(0, rows.Key, rows.Value)
	}
	space.Commit()
	e.script.TimeZones.Trial = space.Live()
	return cmp.Or(rows.Err, stored.CheckZones(e.script, space))
}

// walk yields all rows, until yield returns false.
func (e *export) walk(yield func(SnapshotRow) bool) error {
	top, times := e.open(e.top), e.sections[e.top+script.ExpiryTimes].Open()
	ids := e.sections[e.top+script.RowIDs].Open()
	var owned []*exportedMap
	for _, name := range e.owned {
		owned = append(owned, e.open(name))
	}
	for ; top.Valid; top.Next() {
		expires, id := times.Find(top.Key), ids.Find(top.Key)
		if err := cmp.Or(times.Err, ids.Err); err != nil {
			return err
		}
		if state.IsWithin(script.Text(top.Key)) {
			return script.Failed(Error, fmt.Sprintf("the rows of '%s' have no owners, because the "+
				"script does not declare it", e.top)).Failure
		}
		if e.hasExpired(expires) {
			continue
		}
		row := SnapshotRow{Key: top.key(), Expires: expires}
		if e.hasTop {
			if ok, err := top.emit(row, yield); !ok {
				return err
			}
		}
		if id == nil {
			continue
		}
		for _, m := range owned {
			if ok, err := m.emitOwned(row.Key, id, yield); !ok {
				return err
			}
		}
	}
	return top.Err
}

func (e *export) hasExpired(expires []byte) bool {
	if expires == nil {
		return false
	}
	r := value.NewReader(expires)
	t, err := r.Next()
	return err == nil && t.Number <= float64(e.now)
}

// exportedMap reads the rows of one collection.
type exportedMap struct {
	*spool.Cursor
	script     *script.Script
	number     int           // in the script; -1: it is not declared
	name       []byte        // for SnapshotRow.Map
	conversion string        // the stored script.Conversion; empty: all rows are converted
	convertsAt string        // its cursor
	marks      *spool.Cursor // script.Written
	buf        []byte
}

func (e *export) open(name string) *exportedMap {
	m := &exportedMap{Cursor: e.sections[name].Open(), script: e.script}
	m.marks = e.sections[name+script.Written].Open()
	m.number = e.script.Number(name)
	if e.hasTop {
		m.name = value.AppendString(nil, name)
	}
	conversion := e.sections[name+script.Converting].Open()
	if conversion.Valid && m.number >= 0 && e.script.Collections[m.number].Converts {
		r := value.NewReader(conversion.Value)
		r.Array()
		next, err := r.Next() // see script.Conversion
		m.conversion, m.convertsAt, conversion.Err = string(conversion.Value), string(next.Bytes), err
	}
	if conversion.Err != nil {
		m.Valid, m.Err = false, conversion.Err
	}
	return m
}

// key returns the key of the current row, encoded as a value.
func (m *exportedMap) key() []byte {
	switch text, n, isString := state.SplitKey(script.Text(m.Key)); {
	case m.number >= 0 && m.script.Collections[m.number].Single:
		return nil
	case isString:
		m.buf = value.AppendString(m.buf[:0], text)
	default:
		m.buf = value.AppendNumber(m.buf[:0], float64(n))
	}
	return m.buf
}

// emit yields a row with the current value, and reports whether the walk continues.
func (m *exportedMap) emit(row SnapshotRow, yield func(SnapshotRow) bool) (bool, error) {
	row.Value = m.Value
	mark := script.Text(m.marks.Find(m.Key))
	if m.marks.Err != nil {
		return false, m.marks.Err
	}
	if m.conversion != "" && string(m.Key) >= m.convertsAt {
		val, f := m.convert(state.Pair{Key: string(m.Key), Val: string(m.Value)}, mark)
		if f != nil {
			return false, script.Failed(f.Code, fmt.Sprintf("the row %s of '%s' cannot be converted: %s",
				script.ShownKey(string(m.Key)), m.script.Collections[m.number].Name, f.Message)).Failure
		}
		row.Value = script.Raw(val)
	}
	return yield(row), nil
}

// convert is script.Script.Current for a row that the conversion has not reached.
func (m *exportedMap) convert(row state.Pair, mark string) (string, *core.Failure) {
	switch s := m.script; {
	case s.Rules.Migrations:
		return s.Migrator.ConvertRow(m.number, row, s.LevelBy(m.conversion, row.Key, mark))
	case script.VersionIn(mark) >= s.Version:
		return row.Val, nil
	}
	return m.script.Convert(m.number, row)
}

// emitOwned is emit for all rows of the owner with this key and this encoded id.
func (m *exportedMap) emitOwned(owner, id []byte, yield func(SnapshotRow) bool) (bool, error) {
	prefix := script.Raw(script.RowOf(script.Text(id)))
	m.marks.Seek(prefix)
	for m.Seek(prefix); m.Valid && bytes.HasPrefix(m.Key, prefix); m.Next() {
		if ok, err := m.emit(SnapshotRow{Map: m.name, Owner: owner, Key: m.key()}, yield); !ok {
			return false, err
		}
	}
	return m.Err == nil, m.Err
}
