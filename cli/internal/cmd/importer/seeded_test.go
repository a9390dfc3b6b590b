package importer

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/client"
)

var (
	seed      = flag.Uint64("seed", 1, "the seed of the generated commands and files")
	fileCount = flag.Int("files", 150, "the number of generated files for each script")
)

// commandCount is the number of generated commands in a script.
const commandCount = 40

// fieldNames are the names of generated parameters and fields. They are few, so that they meet.
var fieldNames = []string{"doc", "author", "name", "value", "id"}

// object is an object of JSON: a row, or the arguments of a call by name.
type object = map[string]any

// sample is a generated file for a generated command.
type sample struct {
	command    string
	parameters []string
	comment    string
	rows       []object
	isFlat     bool // the rows have the parameters as columns, and are no export
	isCSV      bool
}

// outcome is what an import has done.
type outcome struct {
	isLoaded bool
	calls    []object // by the key of the row
	text     string
}

// generated runs generated files on a script whose commands record their arguments.
type generated struct {
	*cluster
	random   *rand.Rand
	commands []sample
	reader   *client.Client
}

// eachSample calls check for the files of a script that checks types, and of one that does not.
func eachSample(t *testing.T, check func(g *generated, s sample) (kind string)) map[string]int {
	counts := map[string]int{}
	for i, head := range []string{"-- tidelock: unchecked arguments\n", ""} {
		g := &generated{random: rand.New(rand.NewPCG(*seed, uint64(i)))}
		g.cluster = start(t, write(t, "generated.lua", head+g.script()))
		var err error
		if g.reader, err = client.New(client.Config{
			Endpoints: strings.Split(g.Endpoints(), ","), Timeout: time.Minute,
		}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { g.reader.Close() })
		for range *fileCount {
			counts[check(g, g.sample())]++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("seed %d: %4d %s", *seed, counts[kind], kind)
	}
	return counts
}

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func (g *generated) script() string {
	text := `local calls, commands = state.map("calls"), {}
		commands.take = json.with_nulls(function()
			local rows = calls:range() calls:remove { all = true } return rows end)` + "\n"
	for i := range commandCount {
		s := sample{command: fmt.Sprint("c", i), parameters: []string{pick(g.random, "id", "key")}}
		fields := []string{}
		for _, at := range g.random.Perm(len(fieldNames) - 1)[:1+g.random.IntN(3)] {
			name := fieldNames[at]
			s.parameters, fields = append(s.parameters, name), append(fields, name+" = "+name)
			if t := pick(g.random, "", "", "", "", "", "", "table", "table?", "string", "string?"); t != "" {
				s.comment += "---@param " + name + " " + t + "\n"
			}
		}
		text += fmt.Sprintf("%scommands.%s = json.with_nulls(function(%s)\n"+
			"calls:set(%s, { %[4]s = %[4]s, %s }) end)\n", s.comment, s.command,
			strings.Join(s.parameters, ", "), s.parameters[0], strings.Join(fields, ", "))
		g.commands = append(g.commands, s)
	}
	return text + `return { name = "generated", version = 1, commands = commands }`
}

func (g *generated) sample() sample {
	s := pick(g.random, g.commands...)
	s.isFlat = g.random.IntN(5) == 0
	s.isCSV = !s.isFlat && g.random.IntN(3) == 0
	names := pick(g.random, s.parameters[1:], s.parameters[1:], fieldNames[:4], fieldNames)
	for i := range 1 + g.random.IntN(3) {
		key, record := float64(i+1), object{}
		for _, name := range names {
			if g.random.IntN(3) > 0 {
				record[name] = pick[any](g.random, "a", "b", "c", "d", "", nil, nil, false, 7.0, object{},
					[]any{}, object{"doc": nil, "n": []any{nil, object{}}})
			}
		}
		if _, ok := record["id"]; ok {
			record["id"] = key
		}
		row := object{"key": key, "value": record}
		if s.isFlat {
			delete(record, "id")
			if _, ok := record["value"]; ok {
				record["value"] = pick[any](g.random, "v", nil) // a table would make the row an export
			}
			row, record[s.parameters[0]] = record, key
		} else if g.random.IntN(6) == 0 {
			row["value"] = pick[any](g.random, []any{}, []any{}, object{}, []any{"tea", nil}, "x", 9.0)
		}
		s.rows = append(s.rows, row)
	}
	return s
}

// text returns the file, beginning with one of its rows.
func (s sample) text(first int) (text string) {
	if s.isCSV {
		text = "key:json,value:json\n"
	}
	for _, row := range slices.Concat(s.rows[first:], s.rows[:first]) {
		if s.isCSV {
			text += fmt.Sprintf("%v,\"%s\"\n", row["key"], strings.ReplaceAll(show(row["value"]), `"`, `""`))
		} else {
			text += show(row) + "\n"
		}
	}
	return text
}

func (s sample) String() string {
	return fmt.Sprintf("seed %d\n%s%s(%s)\n%s", *seed, s.comment, s.command,
		strings.Join(s.parameters, ", "), s.text(0))
}

func show(v any) string {
	text, _ := json.Marshal(v) // generated values have a form
	return string(text)
}

// wholeCalls returns the calls that get each value unchanged.
func (s sample) wholeCalls() (calls []object) {
	target := s.parameters[1]
	if slices.Contains(s.parameters, "value") {
		target = "value"
	}
	for _, row := range s.rows {
		calls = append(calls, object{s.parameters[0]: row["key"], target: row["value"]})
	}
	return calls
}

// fieldCalls returns the calls that get every field of each value, or nil if a value has none.
func (s sample) fieldCalls() (calls []object) {
	for _, row := range s.rows {
		record, isRecord := row["value"].(object)
		if !isRecord && show(row["value"]) != "[]" {
			return nil
		}
		call := object{s.parameters[0]: row["key"]}
		maps.Copy(call, withoutNulls(record))
		calls = append(calls, call)
	}
	return calls
}

// flatCalls returns the calls for a flat file. Its column value may stand for the first free one.
func (s sample) flatCalls() (calls []object) {
	for _, row := range s.rows {
		call := withoutNulls(row)
		if v, ok := call["value"]; ok && !slices.Contains(s.parameters, "value") {
			delete(call, "value")
			isFree := func(name string) bool { return call[name] == nil }
			if at := slices.IndexFunc(s.parameters, isFree); at >= 0 {
				call[s.parameters[at]] = v
			}
		}
		calls = append(calls, call)
	}
	return calls
}

func withoutNulls(o object) object {
	o = maps.Clone(o)
	maps.DeleteFunc(o, func(_ string, v any) bool { return v == nil })
	return o
}

// load imports a file with this version.
func (g *generated) load(s sample, first int, flags ...string) outcome {
	g.input = s.text(first)
	code, out := g.try(append([]string{"import", "-", "--command", s.command}, flags...)...)
	o := outcome{code == exit.OK, g.take(), out + g.log}
	if !o.isLoaded && (o.calls != nil || !strings.Contains(o.text, `"bad_row"`)) {
		g.t.Fatalf("%vgot the calls %s and %s", s, show(o.calls), o.text)
	}
	return o
}

// take returns the recorded calls, and removes them.
func (g *generated) take() (calls []object) {
	data, _ := scripting.EncodeCall("take") // it has no arguments
	reply, err := g.reader.Do(g.t.Context(), client.Request{Data: data})
	var rows [][2]any
	if err == nil {
		data, err = jsonvalue.Append(nil, reply.Value)
	}
	if err == nil {
		err = json.Unmarshal(data, &rows)
	}
	if err != nil {
		g.t.Fatal(err)
	}
	for _, row := range rows {
		calls = append(calls, row[1].(object))
	}
	return calls
}

func (o outcome) made(calls []object) bool {
	return o.isLoaded && reflect.DeepEqual(o.calls, calls)
}

func (o outcome) isAmbiguous() bool {
	return !o.isLoaded && strings.Contains(o.text, "in two ways")
}

var advisedFlag = regexp.MustCompile(`--rename ([\w.]+=\w+)`)

// TestGeneratedFilesLoseNoValue: whichever row is first, an import passes every value whole, with
// its nulls and empty tables, or every field of every value, or sends nothing.
func TestGeneratedFilesLoseNoValue(t *testing.T) {
	t.Parallel()
	counts := eachSample(t, func(g *generated, s sample) string {
		got := g.load(s, 0)
		for first := 1; first < len(s.rows); first++ {
			o := g.load(s, first)
			isSame := o.isLoaded == got.isLoaded && reflect.DeepEqual(o.calls, got.calls)
			if !isSame && !o.isAmbiguous() && !got.isAmbiguous() { // see evidence on the order of rows
				t.Errorf("%vgot %+v, and from row %d on %+v", s, got, first+1, o)
			}
		}
		switch {
		case got.isAmbiguous():
			flags := advisedFlag.FindAllStringSubmatch(got.text, -1)
			slices.Reverse(flags) // the flag for whole values is the last
			if len(flags) == 0 || !g.load(s, 0, "--rename", flags[0][1]).made(s.wholeCalls()) {
				t.Errorf("%vthe advice for whole values does not work: %s", s, got.text)
			}
			if len(flags) < 2 || strings.HasSuffix(flags[1][1], "=PARAMETER") {
				return "ambiguous, and a row does not fit by its fields"
			}
			if !g.load(s, 0, "--rename", flags[1][1]).made(s.fieldCalls()) {
				t.Errorf("%vthe advice for fields does not work: %s", s, got.text)
			}
			return "ambiguous, and both flags work"
		case !got.isLoaded:
			return "refused"
		case s.isFlat && got.made(s.flatCalls()):
			return "loaded by columns"
		case got.made(s.wholeCalls()):
			return "loaded whole"
		case got.made(s.fieldCalls()):
			return "loaded by fields"
		}
		t.Errorf("%vgot the calls %s", s, show(got.calls))
		return "wrong"
	})
	for _, kind := range []string{
		"ambiguous, and both flags work", "refused", "loaded by columns", "loaded whole",
		"loaded by fields", "ambiguous, and a row does not fit by its fields",
	} {
		if counts[kind] == 0 {
			t.Errorf("no file was %s", kind)
		}
	}
}
