package importer

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// exampleTime is the time of the examples, in milliseconds. No row expires during the test.
const exampleTime = 4102444800000

// exampleFile is an exported collection of an example.
type exampleFile struct {
	name     string // EXAMPLE_COLLECTION
	text     map[rowfile.Format]string
	isSingle bool
	isInner  bool
	inner    string // the map within its rows, if any
}

// TestEachCollectionOfEachExampleGoesRound imports each export with the commands that the manual
// advises, and exports it again.
func TestEachCollectionOfEachExampleGoesRound(t *testing.T) {
	t.Parallel()
	scripts, err := filepath.Glob("../../../../examples/*/*.lua")
	if err != nil {
		t.Fatal(err)
	}
	var files []exampleFile
	for _, path := range scripts {
		if example := filepath.Base(filepath.Dir(path)); filepath.Base(path) == example+".lua" {
			files = append(files, exportExample(t, example, path)...)
		}
	}
	if len(files) < 25 {
		t.Fatalf("found %d collections", len(files))
	}
	script := "local commands = {}\n"
	for _, f := range files {
		script += f.loader()
	}
	path := write(t, "all.lua", script+`return { name = "all", version = 1, commands = commands }`)
	for _, format := range []rowfile.Format{rowfile.JSONLines, rowfile.CSV} {
		c := start(t, path)
		for _, f := range files {
			words := []string{"import", "-", "--command", f.name}
			c.input = f.text[format]
			if f.inner != "" {
				words = append(words, "--command", f.inner+"="+f.inner)
			}
			c.run(exit.OK, words...)
			c.exports(f.name, f.text[rowfile.JSONLines])
		}
	}
}

// loader returns the Lua that declares the collection and the commands that load it.
func (f exampleFile) loader() string {
	text := `local rows = state.map("NAME", { expires = true })
		commands.NAME = json.with_nulls(function(key, value, expires)
			rows:set(key, value) rows:expire(key, expires) end)`
	switch {
	case f.isSingle:
		text = `local one = state.value("NAME") commands.NAME = function(value) one:set(value) end`
	case f.isInner:
		text = `local owners = state.map("NAME_owners") local rows = state.map("NAME", { of = owners })
			commands.NAME = function(owner, key, value)
				owners:set(owner, true) rows:of(owner):set(key, value) end`
	case f.inner != "":
		text += ` local inner = state.map("INNER", { of = rows })
			commands.INNER = function(owner, key, value) inner:of(owner):set(key, value) end`
	}
	return "do " + strings.NewReplacer("NAME", f.name, "INNER", f.inner).Replace(text) + " end\n"
}

// exportExample runs the workload of an example, and returns its collections.
func exportExample(t *testing.T, example, path string) (files []exampleFile) {
	m := runExample(t, path)
	defer m.Close()
	var state bytes.Buffer
	snapshot, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Release()
	if _, err := snapshot.WriteTo(&state); err != nil {
		t.Fatal(err)
	}
	query, _ := scripting.EncodeCall(reserved.Collections)
	listed, err := scripting.DecodeValue(m.Query(query).Value)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range listed.([]any) {
		name := c.(map[string]any)["name"].(string)
		if example == "queue" && name == "dead" {
			continue // it has the class of jobs, and gets rows only as time passes
		}
		scratch, err := os.Create(filepath.Join(t.TempDir(), "scratch"))
		if err != nil {
			t.Fatal(err)
		}
		defer scratch.Close()
		rows, _, err := scripting.SnapshotRows(bytes.NewReader(state.Bytes()), name, exampleTime, scratch)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, fileOf(t, example+"_"+name, rows))
	}
	return files
}

func fileOf(t *testing.T, name string, rows rowfile.Rows) exampleFile {
	f := exampleFile{name: name, text: map[rowfile.Format]string{}}
	for row := range rows {
		f.isSingle, f.isInner = row.Key == nil, row.Owner != nil && row.Map == nil
		if inner, ok := rowfile.TextOf(row.Map); ok {
			f.inner = string(inner)
		}
	}
	for _, format := range []rowfile.Format{rowfile.JSONLines, rowfile.CSV} {
		var text strings.Builder
		layout := rowfile.Layout{Format: format, HasColumns: true}
		if err := rowfile.Write(&text, layout, rows, func() error { return nil }); err != nil {
			t.Fatal(err)
		}
		f.text[format] = text.String()
	}
	if f.text[rowfile.JSONLines] == "" {
		t.Errorf("the workload leaves %s empty", name)
	}
	return f
}

// runExample returns the machine of an example after some calls of its workload.
func runExample(t *testing.T, path string) *scripting.Machine {
	source, err := scripting.ReadSource(path)
	if err != nil {
		t.Fatal(err)
	}
	m, err := scripting.New(source,
		scripting.Config{Language: scripting.NewestLanguage, Seed: scripting.Seed{1}})
	if err != nil {
		t.Fatal(err)
	}
	var index core.Index
	apply := func(data []byte, user, claims string) core.Result {
		index++
		results, err := m.ApplyWithClaims(nil, []core.Entry{{
			Position: core.Position{Term: 1, Index: index}, Kind: core.EntryCommand,
			Time: exampleTime * 1e6, Data: data,
		}}, []string{user}, []string{claims})
		if err != nil {
			t.Fatal(err)
		}
		return results[0]
	}
	f, err := luatest.Load(luatest.Beside(path))
	if err != nil {
		t.Fatal(err)
	}
	if err := work(f, m, apply); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return m
}

// work applies calls of a workload, and the answers of its services.
func work(
	f *luatest.File, m *scripting.Machine, apply func(data []byte, user, claims string) core.Result,
) error {
	w, err := f.Workload(rand.NewPCG(1, 2))
	if err != nil {
		return err
	}
	services, err := f.Services(rand.NewPCG(3, 4))
	if err != nil {
		return err
	}
	for i := range 200 {
		call, err := w.Next(exampleTime)
		if err != nil {
			return err
		}
		data, _ := call.EncodeIn(scripting.NewestLanguage) // Next has encoded it
		if r := apply(data, w.User(), w.Claims()); r.Failure == nil {
			w.Recorder()(r.Value)
		}
		if i >= 150 {
			continue // leaves work unfinished
		}
		listed := m.Query(scripting.EncodeCallsQuery(scripting.CallsQuery{Limit: 1}))
		calls, _, _ := scripting.DecodeCalls(listed.Value) // most examples have no service
		for _, c := range calls {
			r, err := services.Respond(c.Service,
				luatest.Received{Key: c.Key(), Body: c.Body, Request: c.Request})
			if err != nil {
				return err
			}
			if scripting.IsFinalStatus(r.Status) {
				apply(scripting.EncodeAnswerWith(c.ID, r.Status, r.Body, r.Headers), "", "")
			}
		}
	}
	return nil
}
