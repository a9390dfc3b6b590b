package wording

import "testing"

type comparison struct{ pattern, output string }

func compare(t *testing.T, want bool, cases map[string]comparison) {
	for name, c := range cases {
		if got, err := Matches(c.pattern, c.output); got != want || err != nil {
			t.Errorf("%s: %s on %q: got %v and %v, want %v", name, c.pattern, c.output, got, err, want)
		}
	}
}

const (
	put      = `^\{"value":"OK","leader":"node1","index":\d+\}$`
	conflict = `^\{"error":"conflict","message":".*differs","line":2\}$`
	status   = `^\{"healthy":true,"headline":"3 voters, tolerates 1 failure","nodes":\[\{"node":1,`
	rows     = `\A\{"key":"a"\}` + "\n" + `\{"key":"b"\}\z`
)

func TestWordingMayChange(t *testing.T) {
	compare(t, true, map[string]comparison{
		"sentence":      {`^node 1 has stopped$`, "stopped: the first node"},
		"help":          {`Try: raft-client --help`, ""},
		"piece":         {`next`, "then do this"},
		"table":         {`^NODE  ROLE\n1 +leader$`, "ID ZONE PART\n1 a leads"},
		"alternatives":  {`^(is down|is gone)$`, "has left"},
		"around a pair": {`^the push has made version=2, at last$`, "version=2 now runs"},
		"around values": {`\Athe rows are:\n1\n2\z`, "Two rows were found.\nHere they are:\n1\n2"},
		"further hint":  {`\AOK leader=\d+\z`, "OK leader=1\nthis is a hint"},
		"message":       {conflict, `{"error":"conflict","message":"not \"7\"","line":2}`},
		"JSON string":   {status, `{"healthy":true,"headline":"fine","nodes":[{"node":1,"up":true}]}`},
		"open string":   {`^\{"error":"usage","message":"open it`, `{"error":"usage","message":"no"}`},
		"after .*":      {`"error":"refused".*would break it"`, `{"error":"refused","message":"no"}`},
	})
}

func TestFieldsMayBeAdded(t *testing.T) {
	compare(t, true, map[string]comparison{
		"first":    {put, `{"a":1,"value":"OK","leader":"node1","index":5}`},
		"between":  {put, `{"value":"OK","a":{"b":["}",{}]},"c":null,"leader":"node1","index":5}`},
		"last":     {put, `{"value":"OK","leader":"node1","index":5,"a":-1.5e+3}`},
		"nested":   {status, `{"healthy":true,"headline":"","nodes":[{"at":"a","node":1,"b":2}]}`},
		"piece":    {`"a":1,"b":2`, `{"x":{"a":1,"c":3,"b":2}}`},
		"lines":    {rows, `{"key":"a","n":1}` + "\n" + `{"key":"b","n":2}`},
		"indented": {`^\{\n  "a": 1\n\}$`, "{\n  \"a\": 1,\n  \"b\": 2\n}"},
		"pair":     {`^OK leader=1 index=\d+$`, "OK term=2 leader=1 index=5 took=1ms"},
	})
}

func TestValuesMustStay(t *testing.T) {
	compare(t, false, map[string]comparison{
		"line":           {`^hello$`, "hullo"},
		"longer line":    {`^1$`, "12"},
		"piece":          {`T16:00`, "it is due at 2027-01-01T17:00"},
		"no output":      {`^\(nil\)$`, ""},
		"word, number":   {`\Ahello 1\z`, "hello 2"},
		"before pairs":   {`^5 leader=\d+$`, "6 leader=1"},
		"pair":           {`^OK deleted=2 leader=\d+$`, "OK deleted=20 leader=1"},
		"last pair":      {`^OK deleted=2 rows=1$`, "OK deleted=2 rows=1.5"},
		"removed pair":   {`^OK deleted=2 leader=\d+$`, "OK leader=1"},
		"pair in text":   {`^the push has made version=2$`, "the push has made version=3"},
		"order of lines": {`^1\n2$`, "2\n1"},
		"among text":     {`^the rows are:\n1$`, "the rows are:\n2"},
		"list":           {`^\["n","y"\]$`, `["n","y","z"]`},
		"empty object":   {`^\{"value":\{\}\}$`, `{"value":{"a":1}}`},
		"further row":    {rows, `{"key":"a"}` + "\n" + `{"key":"b"}` + "\n" + `{"key":"c"}`},
	})
}

func TestFieldsMustStay(t *testing.T) {
	compare(t, false, map[string]comparison{
		"removed":         {put, `{"value":"OK","index":5}`},
		"renamed":         {put, `{"result":"OK","leader":"node1","index":5}`},
		"changed":         {put, `{"value":"OK","leader":"node2","index":5}`},
		"other type":      {put, `{"value":"OK","leader":"node1","index":"5"}`},
		"moved inwards":   {put, `{"value":"OK","a":{"leader":"node1"},"index":5}`},
		"code":            {conflict, `{"error":"refused","message":"it differs","line":2}`},
		"after a message": {conflict, `{"error":"conflict","message":"it differs","line":3}`},
		"removed message": {conflict, `{"error":"conflict","line":2}`},
		"before .*":       {`"error":"refused".*would break it`, `{"error":"changed"}`},
		"after .*":        {`^\{"a":\{.*"id":1,`, `{"a":{"id":2,"b":1}}`},
	})
}

func TestIsIn(t *testing.T) {
	for pattern, want := range map[string]bool{
		`take this back: (\d+)`: true, `^2 +learner`: true, `default`: true,
		`index=(\d+)`: false, `"index":(\d+)`: false, `^(\S+)$`: false, `ann-secret`: false,
	} {
		if got := IsIn(pattern); got != want {
			t.Errorf("%s: got %v, want %v", pattern, got, want)
		}
	}
}

func TestInvalidPatternIsAnError(t *testing.T) {
	if matches, err := Matches("(", "("); matches || err == nil {
		t.Errorf("got %v and %v", matches, err)
	}
}
