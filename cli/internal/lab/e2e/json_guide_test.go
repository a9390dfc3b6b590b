package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compatible/wording"
)

// jsonGuide shows JSON with line breaks and shortened lists, so its output is not compared as text.
const jsonGuide = "reference/json.md"

// jsonExample matches a command that prints JSON, and the lines of its output.
var jsonExample = regexp.MustCompile("(?m)^\\$ (.* --output json)\n((?:[^$`].*\n)+)")

// varyingFields are the strings and booleans that depend on the run or on the host.
var varyingFields = []string{
	"alive", "digest", "disk", "evidence", "history", "leader", "limit_by", "refused", "role",
	"state", "time",
}

// fixedNumbers are the numbers that are compared; "" is a result without a field. The others are
// mostly indexes, times and sizes.
var fixedNumbers = []string{
	"", "answer", "covered", "line", "majority", "spare", "statements", "value", "version", "voters",
}

// TestJSONExamplesAreTrue follows the page, and checks that each command prints what the page
// shows.
func TestJSONExamplesAreTrue(t *testing.T) {
	t.Run(jsonGuide, func(t *testing.T) {
		t.Parallel()
		dir, address, page := t.TempDir(), ownAddress(), readPage(t, jsonGuide)
		examples, n := jsonExample.FindAllStringSubmatch(page, -1), 0
		if len(examples) == 0 {
			t.Fatal("the page has no examples")
		}
		followIn(t, dir, address, jsonExample.ReplaceAllStringFunc(page, func(string) string {
			n++
			return savingOutput(examples[n-1][1], examples[n-1][2], fmt.Sprint(n, ".json"))
		}))
		for i, example := range examples {
			printed, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(i+1, ".json")))
			if err != nil {
				t.Fatal(err)
			}
			shown := strings.ReplaceAll(example[2], "127.0.0.1", address)
			err = checkShown("", decodeJSON(t, string(printed)), decodeJSON(t, shown))
			if isReleased() {
				printCheck(err == nil, fmt.Sprint("example ", i+1), fmt.Sprintf("$ %s\n%v", example[1], err))
			} else if err != nil {
				t.Errorf("$ %s\n%s%v", example[1], printed, err)
			}
		}
	})
}

func TestWrongJSONExampleIsNoticed(t *testing.T) {
	got := decodeJSON(t, `{"role":"leader","line":3,"nodes":[{"id":1,"up":true},{"id":2,"name":"b"}]}`)
	for shown, isTrue := range map[string]bool{
		`{"role":"follower","nodes":[{"id":7,"name":"b"}]}`: true,

		`{"term":1}`:               false,
		`{"line":4}`:               false,
		`{"role":1}`:               false,
		`{"nodes":{}}`:             false,
		`{"nodes":[{"up":false}]}`: false,
		`{"nodes":[{"name":"c"}]}`: false,
	} {
		if err := checkShown("", got, decodeJSON(t, shown)); (err == nil) != isTrue {
			t.Errorf("%s: got the error %v", shown, err)
		}
	}
}

// savingOutput returns a transcript that writes the output of a command to a file. A client that
// should succeed gets a line of output, because follow then repeats it until it does.
func savingOutput(command, shown, file string) string {
	fails := strings.Contains(shown, `"error"`) || strings.Contains(shown, `"differ": 1`)
	if requesting.MatchString(command) && !fails {
		return fmt.Sprintf("$ %s >%s && echo saved\nsaved\n", command, file)
	}
	return fmt.Sprintf("$ %s >%s\n", command, file)
}

func decodeJSON(t *testing.T, text string) (value any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return value
}

// checkShown returns an error unless the value of a field has all that is shown of it. It may have
// more fields and elements. What depends on the run need only have the same type.
func checkShown(field string, got, shown any) error {
	if reflect.TypeOf(got) != reflect.TypeOf(shown) {
		return fmt.Errorf("%s: got %#v, want %#v", field, got, shown)
	}
	switch shown := shown.(type) {
	case map[string]any:
		for name, value := range shown {
			if err := checkShown(name, got.(map[string]any)[name], value); err != nil {
				return err
			}
		}
	case []any:
		for _, element := range shown {
			matches := func(e any) bool { return checkShown(field, e, element) == nil }
			if !slices.ContainsFunc(got.([]any), matches) {
				return fmt.Errorf("%s: no element has %v", field, element)
			}
		}
	default:
		_, isNumber := shown.(float64)
		text, isText := shown.(string)
		varies := slices.Contains(varyingFields, field) ||
			isNumber && !slices.Contains(fixedNumbers, field) ||
			isText && isReleased() && wording.IsString(field, text)
		if got != shown && !varies {
			return fmt.Errorf("%s: got %#v, want %#v", field, got, shown)
		}
	}
	return nil
}
