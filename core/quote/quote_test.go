package quote_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core/quote"
)

func Example() {
	key := "two\nlines\x1b[31m"
	fmt.Println(quote.Terminal(key))
	fmt.Println("tidelock get", quote.Shell("it's; true"))
	// Output:
	// two\nlines\u001b[31m
	// tidelock get 'it'\''s; true'
}

func TestTerminalEscapesOnlyWhatActs(t *testing.T) {
	for text, want := range map[string]string{
		"": "", `a "b" \n`: `a "b" \n`, "größe 日本 \ufffd 👩\u200d💻": "größe 日本 \ufffd 👩\u200d💻",
		"a\tb\r\n": `a\tb\r\n`, "\x00\a\x7f": `\u0000\u0007\u007f`, "\u009b2J": `\u009b2J`,
		"\x9b\xffz": `\x9b\xffz`, "a\u202eb\u2066\u2028": `a\u202eb\u2066\u2028`,
	} {
		if got := quote.Terminal(text); got != want || quote.Terminal(got) != got {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestOnlyTheFormatMakesLines(t *testing.T) {
	got := quote.Sprintf("%-4s|%*d\t%v %q %.1f %v %v\n", "a", 3, 7, errors.New("b\nc"), "\n", 0.25,
		[]string{"\t"}, nil)
	if want := "a   |  7\tb\\nc \"\\n\" 0.2 [\\t] <nil>\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := quote.Lines("a\r\n\tb\rc\x1b\n"), "a\n\tb\\rc\\u001b\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShellReadsEachWordBack(t *testing.T) {
	words := []string{"", "a:1", "[::1]:1", "a;echo${IFS}b", "$(echo) `echo` \\", "it's", "~", "*",
		"{a,b}", "#", "=ls", "!!", "größe", "a\nb", "\x1b1'; echo '\xff\u202e"}
	command := `printf '%s\0'`
	for _, word := range words {
		command += " " + quote.Shell(word)
	}
	got, err := exec.Command("bash", "-c", command).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(got) != want {
		t.Errorf("%s: got %q, %v, want %q", command, got, err, want)
	}
	if quote.Terminal(command) != command {
		t.Errorf("%q is not fit for a terminal", command)
	}
}

// FuzzTerminalKeepsJSON checks that a line of JSON has the same value after Terminal.
func FuzzTerminalKeepsJSON(f *testing.F) {
	f.Add("\\\u009b\x7f\u202e\n\"")
	f.Fuzz(func(t *testing.T, text string) {
		line, _ := json.Marshal(text)
		var got string
		err := json.Unmarshal([]byte(quote.Terminal(string(line))), &got)
		if err != nil || utf8.ValidString(text) && got != text {
			t.Errorf("got %q, %v, want %q", got, err, text)
		}
	})
}

func ExamplePath() {
	fmt.Println(quote.Path("-rf"), quote.Path("-a b"), quote.Path("data/-1"))
	// Output: ./-rf './-a b' data/-1
}

func TestEachFormatsAndEscapes(t *testing.T) {
	got := strings.Join(quote.Each([]any{7, "a\nb"}), "|")
	if want := `7|a\nb`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
