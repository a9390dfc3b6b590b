package try

import (
	"context"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

const newForm = `testdata/unlisted.lua:3: migrate, convert ` +
	`and rollback now belong to a migration
  If version 8 runs, delete the work that it has done, and move only new work into the list:
    version = 9,
    migrations = {
      { name = "start", since = 8 },
      { name = "v9", migrate = function() … end, rollback = function() … end },
    },
`

func TestCheck(t *testing.T) {
	const unused = "testdata/warned.lua:1: warning: no command or query uses the collection " +
		"'unused' [unused-collection]\n"
	const note = "note: since version 13 of the language, returning nil or false and then a string " +
		"or a table fails the call, and undoes its writes; if it is to succeed, return one value"
	const silence = "add the line -- tidelock: ignore-file failing-return\n"
	for _, c := range []struct {
		words []string
		code  exit.Code
		out   string
		err   string
	}{
		{[]string{"../../../../examples/invoice/invoice.lua"}, exit.OK, "", ""},
		{[]string{"--output", "json", "../../../../scripting/machines/kv.lua"}, exit.OK, "[]\n", ""},
		{[]string{"testdata/refused.lua"}, exit.Refused,
			"testdata/refused.lua:4: assignment to 'count', a variable from outside the function; " +
				"use state.value or state.map for what must last\n" +
				"testdata/refused.lua:5: warning: os.time is not available: ctx.time() is the time of the " +
				"command, in milliseconds [undefined-name]\n" +
				"testdata/refused.lua:6: the returned table has no version; add version = 1\n" +
				"testdata/refused_part.lua:2: warning: undefined variable 'unknown'; define it with 'local' " +
				"before its use [undefined-name]\n", ""},
		{[]string{"testdata/warned.lua"}, exit.OK, unused, ""},
		{[]string{"testdata/warned.lua", "--strict"}, exit.Failed, unused, ""},
		{[]string{"testdata/bound.lua", "--strict"}, exit.Refused, "testdata/bound.lua:2: remove fails " +
			"without a bound; to delete every row, write remove { all = true } [unbounded-remove]\n",
			"-- tidelock: ignore unbounded-remove"},
		{[]string{"testdata/bound.lua", "--language=12"}, exit.OK, "", ""},
		{[]string{"testdata/noted.lua", "--strict"}, exit.OK,
			"testdata/noted.lua:2: " + note + "; also in line 3, 4 [failing-return]\n", silence},
		{[]string{"testdata/noted.lua", "--language=12"}, exit.OK, "", ""},
		{[]string{"testdata/unported.lua"}, exit.Refused, "testdata/unported.lua:2: allow does not " +
			"guard routes, so anybody can run GET /a; say so with { public = true, run = ... }\n" +
			"testdata/unported.lua:2: " + note + " [failing-return]\n", silence},
		{[]string{"testdata/allow.lua", "--strict"}, exit.OK, "", ""},
		{[]string{"testdata/warned.lua", "--output=json"}, exit.OK,
			`[{"file":"testdata/warned.lua","line":1,"severity":"warning",` +
				`"message":"no command or query uses the collection 'unused'",` +
				`"name":"unused-collection"}]` + "\n", ""},
		{[]string{"testdata/listed.lua", "--strict"}, exit.OK,
			"testdata/listed.lua: migration: carts@03b2fbbaa11b\n", ""},
		{[]string{"testdata/unlisted.lua"}, exit.Refused, newForm, ""},
		{[]string{"testdata/lines.lua"}, exit.Refused, "testdata/lines.lua:1: two lines\n", ""},
		{[]string{"testdata/late.lua"}, exit.OK, "testdata/late.lua:3: warning: require within a " +
			"function; call it at the top of the file, and keep what it returns in a local " +
			"[late-declaration]\n", ""},
		{[]string{"testdata/allow.lua", "--language=6"}, exit.OK, "", ""},
		{[]string{"testdata/allow.lua"}, exit.OK, "", ""},
		{[]string{"testdata/allow.lua", "--language=5"}, exit.Refused, "testdata/allow.lua:1: the " +
			"returned table has a field 'allow'; there are name, version, commands, queries, limits, " +
			"invariant, migrate and rollback\n", ""},
		{[]string{"a", "--language=0"}, exit.Usage, "", "--language must be from 5 to 13, got 0"},
		{nil, exit.Usage, "", "check: wrong number of arguments: got 0, want SCRIPT"},
		{[]string{"a", "b"}, exit.Usage, "", "check: wrong number of arguments: got 2"},
		{[]string{"a", "--output", "xml"}, exit.Usage, "", "--output must be table or json, got \"xml\""},
		{[]string{"testdata/none.lua"}, exit.Usage, "", "read script: open testdata/none.lua"},
	} {
		var out, err strings.Builder
		s := program.Streams{Out: &out, Err: &err}
		root := &cli.Command{Name: "p", Subcommands: []*cli.Command{NewCheck(s)}}
		code := program.Run(context.Background(), s, root, append([]string{"p", "check"}, c.words...))
		if code != c.code || out.String() != c.out || !strings.Contains(err.String(), c.err) ||
			(c.err == "") != (err.Len() == 0) {
			t.Errorf("%q: got  %d %s%s\nwant %d %s%s", c.words, code, out.String(), err.String(),
				c.code, c.out, c.err)
		}
	}
}
