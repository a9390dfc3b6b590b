package rowfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// read returns the rows of a text as "name=JSON name=JSON|", and then its error.
func read(text string, f Format) (all string) {
	for r := NewReader(strings.NewReader(text), Config{Format: f}); ; all += "|" {
		row, err := r.Next()
		if err == io.EOF {
			return all
		} else if err != nil {
			return all + err.Error()
		}
		for _, field := range row.Fields {
			shown, _ := jsonvalue.Append(nil, field.Value)
			all += fmt.Sprintf("%s=%s ", field.Name, shown)
		}
	}
}

func inUTF16(text string) string {
	b := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

func TestFilesOfAllProgramsReadAlike(t *testing.T) {
	const want = `key="a" value="é, \"b\"\nc" |key="d" value="" |`
	for name, text := range map[string]string{
		"plain":      "key,value\na,\"é, \"\"b\"\"\nc\"\nd,\n",
		"windows":    "\ufeffkey,value\r\na,\"é, \"\"b\"\"\nc\"\r\nd,\r\n\x1a",
		"macintosh":  "key,value\ra,\"é, \"\"b\"\"\nc\"\rd,",
		"semicolons": "key;value;;\n;;;\na;\"é, \"\"b\"\"\nc\";;\n\nd;;;\n",
		"sep":        "sep=|\n\"key\"|\"value\"\n\"a\"|\"é, \"\"b\"\"\nc\"\n\"d\"|\"\"\n",
		"unicode":    inUTF16("key\tvalue\r\na\t\"é, \"\"b\"\"\nc\"\r\nd\t\r\n"),
		"padded":     ",\nkey , value\na   , \"é, \"\"b\"\"\nc\" \nd   , \n",
		"jsonl": inUTF16(`{"key":"a","value":"é, \"b\"\nc"}` + "\r\n\r\n" +
			` {"value":"","key":"d","expires":null}`),
	} {
		if got := read(text, ""); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestEncodingIsMarkedOrGiven(t *testing.T) {
	for _, c := range []struct{ text, encoding, want string }{
		{"a\nx\n\"5 \x80 \x93Gr\xf6\xdfe\x9f\"\n", "windows-1252", "5 € “GrößeŸ"},
		{"a\n\xa3\xf3d\x9f\n", "Windows-1250", "Łódź"},
		{"a\n\xe9\n", "latin-1", "é"},
		{"a\nx\n", "latin-1", "x"},
		{"a\né\nx\n", "latin-1", "line 4: the file has ended, and all of it is UTF-8"},
		{"a\n\xa3\xf3d\x9f\nSP\xd3\xa3KA\n", "windows-1250", "SPÓŁKA"}, // valid UTF-8 by chance
		{"a\nSP\xd3\xa3KA\n\xa3\xf3d\x9f\n", "windows-1250", "Łódź"},
		{"\ufeffa\né\n", "cp1252", "é"},
		{inUTF16("a\né\n"), "cp1252", "é"},
		{"a\n\ufffd\n", "", "\ufffd"},
		{"a\nx\n\xe9\n", "utf-8", "line 3: byte 0xe9"},
		{"\ufeffa\nx\n\ufeffa\ny\n", "utf-8", "line 3: the line begins with a byte-order mark"},
		{"a\nx\nM\x81ller\n", "windows-1252", "line 3: a character is cut off, or is not valid"},
	} {
		page, err := ParseEncoding(c.encoding)
		if err != nil {
			t.Fatal(err)
		}
		r, got := NewReader(strings.NewReader(c.text), Config{CodePage: page}), ""
		row, err := r.Next()
		for ; err == nil; row, err = r.Next() {
			text, _ := TextOf(row.Fields[0].Value)
			got = string(text)
		}
		if err == io.EOF && got != c.want || err != io.EOF && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%q: got %q, %v, want %q", c.text, got, err, c.want)
		}
	}
}

func TestNoCodePageIsAdvisedAfterUTF8(t *testing.T) {
	if got := read("a\né\n\xe9\n", ""); !strings.HasSuffix(got, "save the text as UTF-8") {
		t.Errorf("got %s, want only the advice to save the text as UTF-8", got)
	}
}

func TestLineEndsWithinQuotesAreData(t *testing.T) {
	const want = `a="1\r\n2\r3\n\n\r\r\n" |a="4" |`
	for _, end := range []string{"\n", "\r\n", "\r"} {
		text := "a" + end + "\"1\r\n2\r3\n\n\r\r\n\"" + end + "4" + end
		for _, text := range []string{text, inUTF16(text)} {
			if got := read(text, ""); got != want {
				t.Errorf("%q: got %s, want %s", text, got, want)
			}
		}
	}
}

func TestOnlyTheLastRowMayBeASummary(t *testing.T) {
	for rows, want := range map[string]int{
		"Total,3\n\n,\n": 3, ", GRAND TOTAL: \n": 3, "Summe,3": 3, "Total (2 items),3": 3,
		"Total,3\nb,2\n": 0, "totally,3": 0, "b,total": 0, "total/eu,3": 0,
	} {
		r := NewReader(strings.NewReader("key,value\na,1\n"+rows), Config{Format: CSV})
		for _, err := r.Next(); err == nil; _, err = r.Next() {
		}
		if got, _ := r.Summary(); got != want {
			t.Errorf("%q: got line %d, want %d", rows, got, want)
		}
	}
}

func TestRowAfterANegativeKeyIsNoFormula(t *testing.T) {
	row := scripting.SnapshotRow{
		Key: value.AppendNumber(nil, -1), Value: value.AppendString(nil, "2+3"),
	}
	var file strings.Builder
	rows := func(yield func(scripting.SnapshotRow, error) bool) { yield(row, nil) }
	err := Write(&file, Layout{Format: CSV}, rows, func() error { return nil })
	if want := "key:json,value\n-1,\"2+3\"\n"; err != nil || file.String() != want {
		t.Errorf("got %q, %v, want %q", &file, err, want)
	}
}

func TestNegativeAmountsAreNumbers(t *testing.T) {
	for _, c := range [][3]string{
		{"a", "-11.5", "a,-11.5"}, {"a", "-0.01", "a,-0.01"}, {"a", "-1.5e-7", "a,-1.5e-7"},
		{"-1", "2+3", `-1,"2+3"`}, {"-1", "-2", `-1,"-2"`}, {"a", "-1+2", "a,'-1+2"},
		{"a", "-", "a,'-"}, {"a", "-e1", "a,'-e1"}, {"a", "-1\n", "a,\"'-1\n\""}, {"a", "+1", "a,'+1"},
		{"a", "'-1", "a,''-1"}, {"a", " -1", "a,' -1"}, {"a", "-1e999", "a,'-1e999"},
	} {
		var file strings.Builder
		err := Write(&file, Layout{Format: CSV}, rowsOf(nil, c[0], c[1]), func() error { return nil })
		if want := "key,value\n" + c[2] + "\n"; err != nil || file.String() != want {
			t.Errorf("got %q, %v, want %q", &file, err, want)
		}
	}
	const exportOf04, want = "key,value\n'-1,'-11.5\n", `key="-1" value="-11.5" |`
	if got := read(exportOf04, ""); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCellsOfJSONMayBeThoseOfASpreadsheet(t *testing.T) {
	got := read("a:JSON;b:json\n-3,5;TRUE\n0,125;1234.567\n1,234;\n", "")
	const want = "a=-3.5 b=true |a=0.125 b=1234.567 |line 4: a: 1,234 is ambiguous"
	if !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	for text, want := range map[string]string{
		"a,b\n\"1\n2\",3\n4\n":                  "line 4: the row has too few cells: 1, want 2",
		"a,b\n1,2,3\n":                          "line 2: cell 3",
		"a,b\n1,\"2\n3,4\n":                     "line 2: a quote is not closed",
		"a,b\n1,\"2\"3\n":                       `line 2: "3" follows a closing quote`,
		"\ntitle\na,b\n":                        "no name in the header, which is line 2",
		"{\"a\":1}\n// end":                     `"value":1}, got "// end"`,
		"{\n\"a\":1}":                           "jq -c . joins the lines",
		"a,a\n":                                 "line 1: the header has the column",
		"\ufeffa,b\n1,\xe9\n":                   "UTF-8",
		"a\né\n\xe9\n":                          "line 3: byte 0xe9",
		"a\n\xa3\xf3d\x9f\n":                    "name its encoding with --encoding",
		"a\n1\n2\n3\x004\n":                     "line 4: the text has a NUL",
		inUTF16("a\n1\n")[2:]:                   "line 1: the text has a NUL",
		inUTF16("a\n1\n23")[:13]:                "line 3: a character is cut off",
		"a:json\n9007199254740993\n":            "declare the parameter as string",
		`{"a":9007199254740993}`:                "send it as text, in quotes",
		"a:json\nyes\n":                         `line 2: a: "yes" is not JSON`,
		"[\n{\"a\":1}\n]":                       "line 1: want one object on each line",
		"{}":                                    "line 1: the object has no fields",
		"a\n" + strings.Repeat("x", maxRow+1):   "line 2: the row has more than 36 MiB",
		"a\n" + strings.Repeat(",", maxColumns): "line 2: the row has more than 16384 cells",
	} {
		if got := read(text, ""); !strings.Contains(got, want) {
			t.Errorf("%.40q: got %.200s, want %s", text, got, want)
		}
	}
}

func rowsOf(err error, key, text string) Rows {
	return func(yield func(scripting.SnapshotRow, error) bool) {
		row := scripting.SnapshotRow{
			Key: value.AppendString(nil, key), Value: value.AppendString(nil, text),
		}
		if yield(row, nil) && err != nil {
			yield(scripting.SnapshotRow{}, err)
		}
	}
}

func FuzzTextGoesRoundAndIsNoFormula(f *testing.F) {
	for _, text := range []string{
		"", "a", "=1+1", "+1", "-1", "@x", "'=x", "''-x", "'x", " =x", "\t=x", "\r=x", "\n=x", " ",
		"＝x", "a\r\nb", "a\n\nb", "\"", "a;b", "\xff", "\x1a", "\ufeff", "null", "{", "sep=;",
		"x;=1+1;", "x; @a", "x;\"=1", "x\t-1", "x\n+1", "x;'=1", "\r;=1", "x;;＝1", "\\;=1",
	} {
		f.Add(text, "x")
		f.Add("x", text)
		f.Add(text, text)
	}
	f.Fuzz(func(t *testing.T, key, text string) {
		k, _ := jsonvalue.Append(nil, value.AppendString(nil, key))
		v, _ := jsonvalue.Append(nil, value.AppendString(nil, text))
		var file bytes.Buffer
		for _, format := range []Format{JSONLines, CSV} {
			file.Reset()
			err := Write(&file, Layout{Format: format}, rowsOf(nil, key, text), func() error { return nil })
			if err != nil {
				t.Fatal(err)
			}
			if got, want := read(file.String(), ""), fmt.Sprintf("key=%s value=%s |", k, v); got != want {
				t.Errorf("%q: got %s, want %s", &file, got, want)
			}
		}
		isSeparator := func(c rune) bool { return strings.ContainsRune(";\t\r\n", c) }
		for _, cell := range strings.FieldsFunc(file.String(), isSeparator)[1:] {
			if number, rest, _ := strings.Cut(cell, ","); isNumber(number) && number == key &&
				(rest == "" || rest[0] == '"') {
				continue // the rest of the row is a string to a formula
			}
			if strings.IndexAny(strings.TrimPrefix(strings.TrimLeft(cell, " "), `""`), "=+-@＝") == 0 {
				t.Errorf("%q is a formula in %q, unless commas separate the cells", cell, &file)
			}
		}
		records, err := csv.NewReader(&file).ReadAll()
		if err != nil || len(records) != 2 {
			t.Fatalf("encoding/csv reads %q, %v", records, err)
		}
		for _, cell := range records[1] {
			if strings.IndexAny(strings.TrimLeft(cell, " "), "=+-@\t\r") == 0 && !isNumber(cell) {
				t.Errorf("%q is a formula", cell)
			}
		}
	})
}

func isNumber(cell string) bool {
	_, err := strconv.ParseFloat(cell, 64)
	return err == nil && strings.Trim(cell, "+-.eE0123456789") == ""
}

func FuzzReaderEnds(f *testing.F) {
	f.Add("a;b:json\n\"1\n\";[2]\n")
	f.Add("{\"a\":{\"@bytes\":\"/w==\"}}\n{\"@map\":[[1,2],[5,1]]}")
	f.Fuzz(func(_ *testing.T, text string) { read(text, "") })
}

func TestPartialExportCannotBeRead(t *testing.T) {
	stop := errors.New("stop")
	for _, format := range []Format{JSONLines, CSV} {
		for _, rows := range []Rows{rowsOf(nil, "a", "b"), rowsOf(stop, "a", "b")} {
			var file strings.Builder
			err := Write(&file, Layout{Format: format}, rows, func() error { return stop })
			if got := read(file.String()+Incomplete, ""); err != stop || !strings.Contains(got, "line ") {
				t.Errorf("%q gives %q after the error %v", &file, got, err)
			}
		}
	}
}
