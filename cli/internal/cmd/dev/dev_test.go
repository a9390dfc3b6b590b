package dev

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/create"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

// ownHost returns a loopback address that no other test uses.
func ownHost() string { return fmt.Sprintf("127.%d.%d.31", 1+rand.IntN(250), 1+rand.IntN(250)) }

// tidelock runs a command line.
func tidelock(ctx context.Context, s program.Streams, words ...string) exit.Code {
	root := &cli.Command{Name: "tidelock", Subcommands: []*cli.Command{
		New(connect.Env{Streams: s, Connect: connect.Dial}), create.New(s),
	}}
	return program.Run(ctx, s, root, append([]string{"tidelock"}, words...))
}

var typed = regexp.MustCompile(`(?m)^\w+(?: \(\S+\))?> (.*\n)`)

// replay gives the typed lines of a transcript to dev as its input, and compares the output after
// the greeting. … stands for any text within a line.
func replay(t *testing.T, transcript string, args ...string) exit.Code {
	t.Helper()
	var in, out strings.Builder
	for _, found := range typed.FindAllStringSubmatch(transcript, -1) {
		in.WriteString(found[1])
	}
	s := program.Streams{In: strings.NewReader(in.String()), Out: &out, Err: &out}
	code := tidelock(t.Context(), s, append([]string{"dev", "--timeout", "1m"}, args...)...)
	want := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(transcript), "…", ".*") + "$")
	if in.Len() == 0 || !want.MatchString(out.String()) {
		t.Errorf("got\n%s\nwant\n%s", &out, transcript)
	}
	return code
}

func TestReadsCommandsFromAStream(t *testing.T) {
	t.Parallel()
	code := replay(t, `kv> put x '{"a": 1}'
OK
kv> kill 2
node 2 is down
kv> kill 2
error: node 2 is not running
kv> incr n
1
kv> reload
error: there is no file to reload…
kv> restart 2
node 2 is up
kv> slow-disk 2 1ms
node 2 waits 1ms at each sync
kv> on 2 get x
{"a":1}
kv> gett
error: kv has no command or query "gett"; the nearest name is get
kv> incr --help
command incr(key: string, by: number? = 1), at …
…
…
…
…
kv> kill
error: usage: kill NODE
kv> kill 4
error: there is no node "4" now; see status
kv> partition 1,2|2
error: node 2 is named twice
kv> partition 1,2,3
error: a partition needs nodes on each side, as in 1|2,3
kv> time -1h
error: want a duration …
kv> time +99999d
error: want a duration …
kv> load many
error: want off, or a rate from 1/s to 100000/s, got "many"
`, "--bind", ownHost())
	if code != exit.Failed {
		t.Errorf("got exit code %d, want that of the first error", code)
	}
}

// Each example is a subtest, so that -parallel bounds the clusters of this process. With all at
// once on a busy host, a vote takes longer than the election timeout, and no cluster gets a leader.
func TestReadmesOfExamplesAreTrue(t *testing.T) {
	t.Parallel()
	tests, _ := filepath.Glob("../../../../examples/*/*_test.lua")
	if len(tests) < 11 {
		t.Fatalf("found only %q", tests)
	}
	for _, path := range tests {
		readme, err := os.ReadFile(filepath.Join(filepath.Dir(path), "README.md"))
		if err != nil {
			t.Fatal(err)
		}
		script := strings.Replace(path, "_test", "", 1)
		_, transcript, _ := strings.Cut(string(readme), "$ tidelock dev "+filepath.Base(script)+"\n…\n")
		transcript, _, _ = strings.Cut(transcript, "```")
		t.Run(filepath.Base(script), func(t *testing.T) {
			t.Parallel()
			replay(t, transcript, script, "--bind", ownHost())
		})
	}
}
