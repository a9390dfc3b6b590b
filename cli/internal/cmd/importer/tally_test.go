package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// exported returns values as the rows of an export in a format. Their keys count from 1.
func exported(format string, values []string) string {
	var text strings.Builder
	if format == "csv" {
		text.WriteString("key:json,value:json\n")
	}
	for i, v := range values {
		if format == "csv" {
			fmt.Fprintf(&text, "%d,\"%s\"\n", i+1, strings.ReplaceAll(v, `"`, `""`))
		} else {
			text.WriteString(lines(fmt.Sprint(i+1), v))
		}
	}
	return text.String()
}

const ann = `{"age":34,"name":"Ann"}`

func TestOneRowDoesNotChangeHowTheOthersAreRead(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	for _, test := range []struct{ command, usual, odd, flag string }{
		{"person", ann, `{"age":51,"name":"Cy","vip":true}`, "--ignore value.vip"},
		{"person", ann, `{"nick":"Cy"}`, "--ignore value.nick"},
		{"person", ann, `"deleted"`, "--rename value=name"},
		{"person", ann, `["Cy",51]`, "--rename value=name"},
		{"person", `{"age":34}`, `{"age":51,"vip":true}`, "--ignore value.vip"},
		{"named", ann, `{"age":51,"name":"Cy","vip":true}`, "--ignore value.vip"},
		{"named", ann, `"deleted"`, "--rename value=name"},
		{"score", `{"score":9}`, `{"bonus":1,"score":9}`, "--ignore value.bonus"},
		{"score", `{"score":9}`, "9", "--rename value=score"},
		{"reading", metre, `{"at":5,"unit":"m","value":1}`, "--ignore value.at"},
		{"reading", metre, "[]", "--rename value=value"},
		{"required", `{"author":"ann"}`, `{"author":"bo","doc":{"a":1}}`, "--rename value=doc"},
	} {
		for _, at := range []int{0, 1, 2, 3000} {
			values := slices.Insert(slices.Repeat([]string{test.usual}, max(at, 2)), at, test.odd)
			for format, first := range map[string]int{"jsonl": 1, "csv": 2} {
				c.input = exported(format, values)
				for _, file := range []string{"-", write(t, "rows."+format, c.input)} {
					code, out := c.try("import", file, "--command", test.command)
					if code != exit.Failed || !strings.Contains(out, test.flag) ||
						!strings.Contains(out, fmt.Sprintf(`"line":%d}`, first+at)) {
						t.Errorf("%v, row %d of %s: got %d and %s", test, at, format, code, out)
					}
				}
			}
		}
	}
	c.exports("rows", "")
}

func TestOneNameOfAParameterAmongOtherFieldsIsPassedWhole(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	const first, later = `{"title":"a"}`, `{"name":"Bo","title":"b"}`
	c.input = exported("jsonl", []string{first, later, later})
	c.run(exit.OK, "import", "-", "--command=person")
	c.exports("rows", exported("jsonl", []string{
		`{"name":` + first + "}", `{"name":` + later + "}", `{"name":` + later + "}",
	}))
}

func TestOneRowDoesNotTakeTheKeyFromTheOthers(t *testing.T) {
	t.Parallel()
	c := start(t, write(t, "people.lua", `local rows = state.map("rows")
		return { name = "people", version = 1, commands = {
			add = function(id, name, age) rows:set(name, { id = id, age = age }) end } }`))
	a, b := lines(`"a"`, `{"age":1,"name":"a"}`), lines(`"b"`, `{"age":2,"name":"b"}`)
	odd := lines(`"c"`, `{"age":3,"id":77,"name":"c"}`)
	for line, input := range []string{odd + a + b, a + odd + b, a + b + odd} {
		c.input = input
		c.fails(exit.Failed, fmt.Sprintf("line %d: the parameter id of add(id, name, age) would get "+
			"value.id in this row, but the key in 2 other rows. To pass the key in every row, add "+
			"--ignore value.id; to leave id empty in those rows, add --ignore key", line+1),
			"import", "-", "--command=add")
	}
	c.exports("rows", "")
	c.run(exit.OK, "import", "-", "--command=add", "--ignore=value.id")
	c.exports("rows", lines(`"a"`, `{"age":1,"id":"a"}`, `"b"`, `{"age":2,"id":"b"}`,
		`"c"`, `{"age":3,"id":"c"}`))
	c.run(exit.OK, "import", "-", "--command=add", "--ignore=key")
	c.exports("rows", lines(`"a"`, `{"age":1}`, `"b"`, `{"age":2}`, `"c"`, `{"age":3,"id":77}`))
}

func TestFlagDecidesAFileWithAnOddRow(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	const vip = `{"age":34,"name":"Ann","vip":true}`
	c.input = exported("jsonl", []string{ann, ann, vip})
	c.imports("", "person --ignore value.vip")
	c.exports("rows", exported("jsonl", []string{ann, ann, ann}))
	c.imports("", "person --rename value=name")
	c.exports("rows", exported("jsonl", []string{
		`{"name":` + ann + "}", `{"name":` + ann + "}", `{"name":` + vip + "}",
	}))
}

func TestCorrectedRowDoesNotChangeHowAResumedImportReads(t *testing.T) {
	t.Parallel()
	c := start(t, write(t, "adults.lua", `local rows = state.map("rows")
		return { name = "adults", version = 1, commands = { add = function(id, name, age)
			if age == 3 then fail("young") end
			rows:set(id, { name = name, age = age }) end } }`))
	words := []string{"import", "-", "--command=add", "--batch=1",
		"--checkpoint", write(t, "rows", "") + checkpointSuffix}
	c.input = exported("jsonl", []string{`{"age":3,"name":"Cy"}`, ann, ann})
	c.fails(exit.Failed, "young", words...)
	c.input = exported("jsonl", []string{`{"name":"Cy","years":3}`, ann, ann})
	c.fails(exit.Failed, "line 1: the file fits", append(words, "--resume")...)
	c.exports("rows", "")
	c.input = exported("jsonl", []string{ann, ann, ann})
	c.run(exit.OK, append(words, "--resume")...)
	c.exports("rows", c.input)
}
