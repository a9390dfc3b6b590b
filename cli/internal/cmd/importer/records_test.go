package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// imports runs an import of c.input, and checks its warnings: none, or one with a part.
func (c *cluster) imports(warning, flags string) {
	c.t.Helper()
	c.call("clear")
	c.run(exit.OK, append([]string{"import", "-", "--command"}, strings.Fields(flags)...)...)
	if !strings.Contains(c.log, warning) || strings.Count(c.log, "warning: ") != min(len(warning), 1) {
		c.t.Errorf("%s: got %q, want the warning %q", flags, c.log, warning)
	}
}

// lines returns the JSON lines of pairs of key and value.
func lines(pairs ...string) (text string) {
	for i := 0; i < len(pairs); i += 2 {
		text += `{"key":` + pairs[i] + `,"value":` + pairs[i+1] + "}\n"
	}
	return text
}

// metre is a value that the command reading has stored.
const metre = `{"unit":"m","value":1}`

func TestRecordsGoBackThroughTheCommandThatStoredThem(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	for _, test := range []struct{ flags, rows, warning string }{
		{"score", lines(`"9"`, `{"score":9}`, `"b"`, `{"score":"100"}`), "field value.score"},
		{"person", lines("1", "[]", "2", `{"age":2}`, "3", `{"age":34,"name":"Ann"}`), ""},
		{"with_id", lines("1", `{"id":1,"owner":"ann"}`, "2", `{"id":2,"note":2}`), ""},
		{"by_mail", lines(`"a"`, `{"mail":"a"}`, `"b"`, `{"mail":"b","name":"Bo"}`), "field value.mail"},
		{"numbered --ignore key", lines("1", `{"done":false,"title":"a"}`), ""},
		{"reading", lines(`"a"`, `{"unit":"m","value":1}`, `"b"`, `{"value":2}`), ""},
		{"typed", lines("1", `{"zip":"007"}`), ""},
		{"counted --rename count=n", lines(`"a"`, `{"count":3}`), ""},
		{"save", lines("1", `{"a":1}`, "2", `{"doc":1}`), "add --rename value=doc"},
		{"save", lines("1", `{"a":1,"doc":2}`), "all of value is passed as doc"},
		{"save", lines("1", `{"doc":1}`, "2", `{"a":1}`, "3", `{"a":2}`), "value does not consist of"},
		{"save", lines("1", `{"doc":1}`, "2", "9", "3", "8"), "value does not consist of"},
		{"save", lines("1", `{"a":1,"doc":2}`, "2", `{"doc":1}`, "3", `{"a":2,"doc":3}`), "as doc"},
		{"signed", lines("1", `{"author":"a"}`, "2", `{"a":1}`, "3", `{"a":1,"author":"b"}`), "as doc"},
		{"required", lines("1", `{"author":"ann","doc":"x","title":"Tides"}`), ""},
		{"named", lines("1", `{"age":2}`), "name is missing"},
		{"person", lines("1", `{"age":1}`, "2", `{"age":2}`, "3", `{"age":3,"name":"Cy"}`), ""},
		{"signed", lines("1", `{"author":"ann","title":"Tides"}`), "passed as doc"},
		{"signed", lines("1", "[]", "2", `["tea"]`), ""},
		{"signed", lines("1", "[]", "2", "{}"), ""},
		{"signed --rename value=doc", lines("1", `{"author":"ann"}`), ""},
		{"person --rename value.age=age", lines("1", `{"age":2}`), ""},
		{"required", lines("1", `{"author":"ann"}`), ""},
		{"reading", lines("1", `{"value":2}`, "2", metre, "3", metre), ""},
		{"reading", lines("1", metre, "2", `{"value":2}`, "3", `{"value":3}`), ""},
		{"save --rename value=doc", lines("1", `{"doc":1}`), ""},
		{"load", lines("1", `{"expires":5,"key":null,"value":{}}`, "2", "false"), ""},
	} {
		c.input = test.rows
		c.imports(test.warning, test.flags)
		c.exports("rows", test.rows)
		c.input = strings.ReplaceAll(c.run(exit.OK, "export", "rows", "--format=csv"), "\n", "\r\n")
		if test.flags == "score" {
			test.flags += " --type key=text"
		}
		c.imports(test.warning, test.flags)
		c.exports("rows", test.rows)
	}
}

func TestRecordsThatAreAmbiguousOrDoNotFitAreRefused(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	for _, test := range [][3]string{
		{"signed", lines("1", `{"author":"ann"}`), "add --rename value.author=author. " +
			"To pass all of value as doc, add --rename value=doc"},
		{"save", lines("1", `{"doc":1}`, "2", "[]"), "line 2: the file fits save(id, doc) in two ways"},
		{"save", lines("1", "{}", "2", `{"doc":1}`), "line 1: the file fits save(id, doc) in two ways"},
		{"save", lines("1", `{"doc":1}`, "2", `{"a":1}`), "line 2: the file fits save(id, doc) in two"},
		{"person", lines("1", `{"age":1,"name":"a","vip":true}`), "add --ignore value.vip or --rename"},
		{"person", lines("1", `{"name":"a","years":1}`), "value.years in this row has no parameter"},
		{"reading", lines("1", `{"value":2}`, "2", `{"value":3}`, "3", metre), "line 3: the file fits"},
		{"person --ignore value.x", lines("1", `{"age":9,"at":5,"x":1}`), `field \"value.at\"`},
		{"counted --rename count=n", lines("1", `{"count":9}`, "2", "9"), "line 2: the field value"},
		{"person --rename age=age", lines("1", `{"age":1,"key":2}`), `field \"value.key\"`},
		{"with_id --rename note=note", lines("1", `{"id":2,"note":"x"}`), `field \"key\"`},
		{"by_mail", lines("1", `{"mail":1,"name":"Ann"}`, "2", `{"mail":3}`), `field \"key\"`},
		{"load --rename value.a=b", lines("1", `{"a":1}`), `field \"value.a\", renamed`},
	} {
		c.input = test[1]
		c.fails(exit.Failed, test[2],
			append([]string{"import", "-", "--command"}, strings.Fields(test[0])...)...)
	}
	c.exports("rows", "")
}

func TestFirstRowSettlesATie(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	c.input = lines("1", "[]", "2", metre)
	c.imports("passed as value", "reading")
	c.exports("rows", lines("1", `{"value":[]}`, "2", `{"value":`+metre+"}"))
	c.input = lines("1", metre, "2", "[]")
	c.fails(exit.Failed, "in two ways", "import", "-", "--command=reading")
}

func TestNullIsAMissingField(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	c.input = `{"age":null,"id":1,"name":"a"}` + "\n" + `{"age":3,"id":2,"name":null,"x":null}`
	c.imports("", "person")
	c.exports("rows", lines("1", `{"name":"a"}`, "2", `{"age":3}`))
}

func TestWrongTypeThatIsNotCheckedGetsAWarning(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	for input, want := range map[string]string{
		`{"id":1,"zip":"a"}` + "\n" + `{"id":"2","zip":"b"}`: "line 2: id must be integer",
		"id,zip\n1,\n2,\n":           "line 2: zip is missing",
		lines("1", `{"code":"007"}`): "line 1: zip must be string",
	} {
		c.input = input
		c.imports(want, "typed")
	}
	c.input = `{"id":2,"zip":7}`
	c.imports("", "typed")
	c.input = `{"id":"2","zip":"b"}`
	c.imports("", "typed --type id=number")
	c.exports("rows", lines("2", `{"zip":"b"}`))
}

func TestLongPipeIsReadWholeAfterItsSurvey(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	c.input = lines("0", `{"a":1,"doc":2}`)
	for i := range 2000 {
		c.input += lines(fmt.Sprint(i+1), `"`+strings.Repeat("x", 100)+`"`)
	}
	for command, warning := range map[string]string{"save": "passed as doc", "load": ""} {
		c.imports(warning, command)
		c.exports("rows", c.input)
	}
}

func TestNumberIsNeverTextWithoutAWarning(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	for _, cell := range []string{"9", "-1,5", "1.234.567,5", "007", " 1e3", "5 €", "12%", "FALSE"} {
		c.input = "name;score\na;x\nb;" + cell + "\nc;1\n"
		c.imports(`line 3: the column "score" is imported as text`, "score --dry-run")
	}
	c.exports("rows", "")
	c.fails(exit.OK, `"as_text":["score"]`, "import", "-", "--command=score", "--output=json")
	c.input = "name,score\n10.0.0.1,2030-01-31\n"
	c.imports("", "score")

	c.input = "Player;Score, net\n007;9,5\n"
	c.call("clear")
	c.run(exit.OK, "import", "-", "--command=score", "--rename=player=name", "--type=Player=text",
		"--rename=Score, net=score", "--type=Score, net=number")
	c.exports("rows", lines(`"007"`, `{"score":9.5}`))
	c.input = "key,text\na,\nM\xfcller,\x80\n"
	c.call("clear")
	c.fails(exit.Failed, "line 3: byte 0xfc", "import", "-", "--command=load", "--rename=text=value")
	c.exports("rows", "")
	c.imports("", "load --rename text=value --encoding cp1252")
	c.exports("rows", lines(`"Müller"`, `"€"`, `"a"`, `""`))

	c.input = "id,zip\n9007199254740993,x\n"
	c.fails(exit.Failed, "declare the parameter as string", "import", "-", "--command=typed")
	c.input = "id,zip\n1,x\n"
	c.fails(exit.Failed, "want number", "import", "-", "--command=typed", "--type=zip=number")
	for flag, want := range map[string]string{
		"--type=zipp=text": `no field "zipp"; its columns are: id, zip`,
		"--ignore=zipp":    `--ignore: the file has no field "zipp"`,
		"--type=zip=date":  "must be number, text or json",
		"--rename=zip":     "must be FIELD=PARAMETER",
		"--encoding=koi8":  "must be utf-8, or windows-1250 to windows-1258",
	} {
		c.fails(exit.Usage, want, "import", "-", "--command=typed", flag)
	}
}

func TestIgnoredFieldOfAWholeValueIsNotImported(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/records.lua")
	c.input = "key,value.name,value.ssn\nz,Zed,secret\n"
	for _, field := range []string{"value.ssn", "ssn"} {
		c.fails(exit.Failed, "takes all of value; change that field in the file",
			"import", "-", "--format=csv", "--command=save", "--ignore", field)
	}
}
