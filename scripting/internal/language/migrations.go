package language

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	maxMigrations = 1000 // in the list, retired or not
	maxDiscards   = 1000 // of one migration
	hashBytes     = 6    // of script.Migration.Hash
)

var migrationFields = []string{
	"name", "migrate", "rollback", "convert", "revert", "discards", "since",
}

// migration has the functions of a script.Migration. Those that it lacks are nil.
type migration struct {
	migrate, rollback lua.Value
	convert, revert   map[int]lua.Value // by the number of a map
}

// functions returns those that m has, in no order.
func (m *migration) functions() []lua.Value {
	all := slices.AppendSeq([]lua.Value{m.migrate, m.rollback}, maps.Values(m.convert))
	return slices.DeleteFunc(slices.AppendSeq(all, maps.Values(m.revert)), lua.Value.IsNil)
}

// migrations reads the field migrations. The version has been read.
func (d *definition) migrations(v lua.Value) {
	s, problems := d.s, len(d.problems)
	s.HasList = true
	for i, v := range d.list("migrations", v, maxMigrations) {
		r := migrationReader{definition: d, what: fmt.Sprintf("migrations[%d]", i+1)}
		switch {
		case v.IsString():
			r.retired(v.Text())
		case v.Table() != nil:
			r.read(v.Table())
		default:
			d.refuse("%s is %s; it must be a table like {name = ..., migrate = ..., rollback = ...}, "+
				"or the id of a retired migration", r.what, kindOf(v))
		}
		if r.Name != "" {
			r.checkPlace()
			s.Migrations, s.migrations = append(s.Migrations, r.Migration), append(s.migrations, r.code)
		}
	}
	if len(s.Names()) > state.MaxCollections {
		d.refuse("more than %d collections; a map that is converted counts as 3", state.MaxCollections)
	}
	if len(d.problems) == problems {
		d.identify()
	}
}

// list returns the elements of a table, which must have nothing else.
func (d *definition) list(what string, v lua.Value, most int) (all []lua.Value) {
	t := v.Table()
	switch {
	case t == nil:
		d.refuse("%s is %s; it must be a list", what, kindOf(v))
		return nil
	case t.Len() > most:
		d.refuse("%s has %d elements, at most %d are allowed", what, t.Len(), most)
		return nil
	}
	for k, v := range t.All {
		if !k.IsNumber() {
			d.refuse("%s has a field '%s'; it must be a list", what, shownValue(k))
			return nil
		}
		if k.Float() != float64(len(all)+1) {
			d.refuse("%s[%d] is nil; the list must have no holes", what, len(all)+1)
			return nil
		}
		all = append(all, v)
	}
	return all
}

// migrationReader reads one entry of migrations.
type migrationReader struct {
	*definition
	script.Migration
	code migration
	what string // the entry, for messages
}

func (r *migrationReader) retired(id string) {
	name, hash, _ := strings.Cut(strings.Clone(id), "@")
	if !script.IsName(name) || len(hash) != 2*hashBytes ||
		strings.Trim(hash, "0123456789abcdef") != "" {
		r.refuse("%s: '%s' is no id like \"cents@91be07a4c2d3\"; tidelock script show prints the ids",
			r.what, script.Clip(id, 2*state.MaxName))
		return
	}
	r.Name, r.Hash, r.IsRetired, r.what = name, hash, true, "migration '"+name+"'"
}

func (r *migrationReader) read(t *lua.Table) {
	name, problems := t.Field("name"), len(r.problems)
	if !name.IsString() || !script.IsName(name.Text()) {
		r.refuse("%s needs a name of letters, digits, _ or -, at most %d", r.what, state.MaxName)
		return
	}
	r.Name, r.what = strings.Clone(name.Text()), "migration '"+name.Text()+"'"
	for k, v := range t.All {
		r.field(k, v)
	}
	r.Migrates, r.Converts = !r.code.migrate.IsNil(), slices.Sorted(maps.Keys(r.code.convert))
	for _, number := range r.Converts {
		r.s.Collections[number].Converts, r.s.Collections[number].MarksWrites = true, true
	}
	if len(r.problems) == problems {
		r.checkFunctions()
	}
}

func (r *migrationReader) field(k, v lua.Value) {
	if !k.IsString() || !slices.Contains(migrationFields, k.Text()) {
		r.refuse("%s has a field '%s'; there are %s", r.what, shownValue(k),
			strings.Join(migrationFields, ", "))
		return
	}
	switch what := r.what + ": " + k.Text(); k.Text() {
	case "migrate":
		r.code.migrate = r.procedure(what, v)
	case "rollback":
		if r.IsOneWay = !v.Truth(); !r.IsOneWay {
			r.code.rollback = r.procedure(what, v)
		}
	case "convert":
		r.code.convert = r.byMap(what, v)
	case "revert":
		r.code.revert = r.byMap(what, v)
	case "discards":
		r.discards(what, v)
	case "since":
		n := v.Float()
		if !v.IsNumber() || !(n >= 1 && n < float64(r.s.Version)) || n != float64(int(n)) {
			r.refuse("%s must be a version of the script below this one, which is %d", what, r.s.Version)
			return
		}
		r.Since = int(n)
	}
}

// procedure reads migrate or rollback.
func (r *migrationReader) procedure(what string, v lua.Value) lua.Value {
	f, ok := r.handler(what, v)
	if n, _ := lua.Parameters(f); ok && n > 0 {
		r.refuse("%s takes no parameter; it runs exactly once, whatever the versions are", what)
	}
	return f
}

// byMap reads convert or revert.
func (r *migrationReader) byMap(what string, v lua.Value) map[int]lua.Value {
	if v.Table() == nil {
		r.refuse("%s is %s; it must be a table of functions, by the names of maps", what, kindOf(v))
		return nil
	}
	all := map[int]lua.Value{}
	for k, f := range v.Table().All {
		name := shownValue(k)
		switch number := r.s.Number(name); {
		case number < 0 || !k.IsString() || name != k.Text():
			r.refuse("%s has a field '%s', and the script declares no such map", what, name)
		case r.s.Collections[number].Single:
			r.refuse("%s.%s: that is a state.value; change it in migrate and rollback", what, name)
		case len(name) > maxAccompanied:
			r.refuse("%s.%s: the name of such a map has at most %d letters", what, name, maxAccompanied)
		default:
			all[number], _ = r.handler(what+"."+name, f)
		}
	}
	return all
}

func (r *migrationReader) discards(what string, v lua.Value) {
	for i, v := range r.list(what, v, maxDiscards) {
		if !v.IsString() || !isDiscard(v.Text()) {
			r.refuse("%s[%d] must be like \"carts\", \"orders.fax\" or \"sessions@expires\"", what, i+1)
			return
		}
		r.Discards = append(r.Discards, strings.Clone(v.Text()))
	}
}

func isDiscard(text string) bool {
	if at := strings.IndexAny(text, ".["); at >= 0 {
		return script.IsName(text[:at]) && at+1 < len(text) && len(text)-at <= value.MaxKey
	}
	return text == script.TimersName || text == script.OutboxName ||
		script.IsName(strings.TrimSuffix(text, "@expires"))
}

// checkFunctions checks that the functions come in pairs, and that the entry does something.
func (r *migrationReader) checkFunctions() {
	r.checkPair("migrate", r.code.migrate, "rollback", r.code.rollback)
	for i, c := range r.s.Collections {
		r.checkPair("convert."+c.Name, r.code.convert[i], "revert."+c.Name, r.code.revert[i])
	}
	if len(r.code.functions()) > 0 {
		return
	}
	switch r.IsRetired = r.Since > 0; {
	case r.IsRetired && r.Discards != nil:
		r.refuse("%s has since and no function, so it never runs; move discards to a migration "+
			"without since", r.what)
	case !r.IsRetired && r.Discards == nil && !r.IsOneWay:
		r.refuse("%s does nothing; give it migrate, convert or discards", r.what)
	}
}

func (r *migrationReader) checkPair(name string, f lua.Value, reverse string, back lua.Value) {
	switch {
	case !back.IsNil() && r.IsOneWay:
		r.refuse("%s has %s, but rollback = false makes it one-way; remove one of them", r.what, reverse)
	case !back.IsNil() && f.IsNil():
		r.refuse("%s has %s, but no %s to reverse", r.what, reverse, name)
	case back.IsNil() && !f.IsNil() && !r.IsOneWay:
		r.refuse("%s has %s, but no %s; add it, or write rollback = false", r.what, name, reverse)
	}
}

// checkPlace compares the entry with those before it.
func (r *migrationReader) checkPlace() {
	before := r.s.Migrations
	if slices.ContainsFunc(before, func(m script.Migration) bool { return m.Name == r.Name }) {
		r.refuse("%s comes twice; give each a name of its own", r.what)
	}
	if r.Since == 0 || len(before) == 0 {
		return
	}
	if last := before[len(before)-1]; last.Since == 0 {
		r.refuse("%s has since, and follows '%s', which has none; entries with since come first",
			r.what, last.Name)
	} else if last.Since >= r.Since {
		r.refuse("%s has since = %d, and follows '%s' with %d; since must rise", r.what, r.Since,
			last.Name, last.Since)
	}
}
