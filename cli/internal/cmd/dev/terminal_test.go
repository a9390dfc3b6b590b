//go:build unix

package dev

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// console is dev on a pseudo-terminal, with the machine that tidelock new writes.
type console struct {
	t            *testing.T
	script, host string
	keyboard     io.Writer
	output       chan string
	screen       string
	read         int // of screen
}

func openConsole(t *testing.T) *console {
	dir := filepath.Join(t.TempDir(), "shop")
	tidelock(t.Context(), program.Streams{Out: io.Discard, Err: t.Output()}, "new", dir)
	outer, inner, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	c := &console{t: t, script: filepath.Join(dir, "shop.lua"), host: ownHost(), keyboard: outer,
		output: make(chan string, 1<<16)}
	code := make(chan exit.Code)
	go func() { // ends with the test
		code <- tidelock(t.Context(), program.Streams{In: inner, Out: inner, Err: inner},
			"dev", c.script, "--bind", c.host, "--timeout", "1m")
	}()
	go io.Copy(c, outer) // ends with the terminal
	t.Cleanup(func() {
		if got := <-code; got != exit.OK {
			t.Errorf("exit code %d", got)
		}
		outer.Close()
		inner.Close()
		t.Log(c.screen)
	})
	return c
}

func (c *console) Write(p []byte) (int, error) {
	c.output <- strings.ReplaceAll(string(p), "\r", "")
	return len(p), nil
}

// expect types keys, and waits for new output that matches a pattern.
func (c *console) expect(keys, pattern string) string {
	c.t.Helper()
	fmt.Fprint(c.keyboard, keys)
	want, limit := regexp.MustCompile(pattern), time.After(2*time.Minute)
	for {
		if rest := c.screen[c.read:]; want.MatchString(rest) {
			c.read += want.FindStringIndex(rest)[1]
			return want.FindString(rest)
		}
		select {
		case text := <-c.output:
			c.screen += text
		case <-limit:
			c.t.Fatalf("no %q after the keys %q", pattern, keys)
		}
	}
}

// enter types a line, and waits for its answer and the next prompt.
func (c *console) enter(line, answer string) string {
	c.t.Helper()
	return c.expect(line+"\r", "\n"+answer+"\nshop> ")
}

// save edits the script, and waits for output.
func (c *console) save(old, new, pattern string) {
	c.t.Helper()
	text, err := os.ReadFile(c.script)
	if err == nil {
		err = os.WriteFile(c.script+"~", []byte(strings.Replace(string(text), old, new, 1)), 0o600)
	}
	if err == nil {
		err = os.Rename(c.script+"~", c.script)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.expect("", pattern)
}

func TestTerminalPartitionHealReload(t *testing.T) {
	t.Parallel()
	c := openConsole(t)
	c.expect("", "shop> ")
	c.enter("resto\ttea 5", "5")
	c.enter("\x1b[A", "10") // the arrow up
	c.expect("buy \t", `buy\(item: string, count: integer\? = 1\)`)
	c.enter("\x03on 1 left tea", "10") // Ctrl-C erases the line
	c.enter("buy tea two", `error: bad_arguments: count must be integer\?, got "two".*`)

	c.enter("partition 1|2,3", "the network is cut")
	c.enter("on 2 buy tea 3", "7")
	c.enter("timeout 300ms", ".*300ms")
	c.enter("on 1 buy tea 1", "error: no leader with a majority.*")
	c.enter("timeout 1m", ".*1m0s")
	c.enter("stale 1 left tea", "10")
	c.enter("heal", ".*healed")
	c.enter("on 1 left tea", "7")

	c.save("or 0\nend", "or or\nend", "(?s)syntax error.*not pushed")
	c.save("or or\nend", "+ 1\nend", "(?s)got 5, want 4.*not pushed")
	c.enter("left tea", "7")
	c.save("+ 1\nend", "\nend\nfunction queries.all() return stock:range() end", "OK version=1.*\n")
	c.enter("all", `\[\["tea",7\]\]`)
	c.save("version = 1,", `version = 2, migrations = { { name = "gift", rollback = false,
		discards = { "stock", "totals" }, migrate = function()
			if stock:has("tea") then stock:add("tea", 1) totals:add("received", 1) end
		end } },`, "OK version=2.*\n")
	c.enter("restart 3", "node 3 is up")
	c.enter("on 3 all", `\[\["tea",8\]\]`)

	c.enter("load 100/s", "100 calls a second.*")
	for limit := time.Now().Add(time.Minute); !strings.Contains(c.enter("load", "load: .*"), " ok"); {
		c.expect("sleep 20ms\r", "\nshop> ")
		if time.Now().After(limit) {
			t.Fatal("no call of the load has succeeded")
		}
	}
	c.expect("quit\r", "quit\n")
}

func TestLiveClusterIsReadOnlyAtFirst(t *testing.T) {
	t.Parallel()
	c := openConsole(t)
	endpoint := strings.TrimSuffix(c.expect("", `127[\d.:]+/`), "/")
	const refused = `error: the prompt is read-only; "write on" allows changes`
	transcript := ""
	for _, line := range []string{"buy 7", "call @fire", "load 1/s", "load 1/s buy 7", "reload"} {
		transcript += "shop (read-only)> " + line + "\n" + refused + "\n"
	}
	replay(t, transcript+`shop (read-only)> left 7
0
shop (read-only)> write on
shop (live)> restock 7 1
1
shop (live)> write off
shop (read-only)> explain
entry …: command
…
command restock("7", 1)
  …
  …
  returns 1
shop (read-only)> kill 1
error: kill is not possible on a live cluster
`, "--endpoints", endpoint, c.script)
}

func TestStreamStopsAtAFailureOnALiveCluster(t *testing.T) {
	t.Parallel()
	c := openConsole(t)
	endpoint := strings.TrimSuffix(c.expect("", `127[\d.:]+/`), "/")
	var out strings.Builder
	s := program.Streams{In: strings.NewReader("buy 7\nrestock 7 1\n"), Out: &out, Err: &out}
	code := tidelock(t.Context(), s, "dev", "--timeout", "1m", "--endpoints", endpoint, "--write")
	if code == exit.OK {
		t.Errorf("got no failure: %s", &out)
	}
	replay(t, "shop (read-only)> left 7\n0\n", "--endpoints", endpoint)
}
