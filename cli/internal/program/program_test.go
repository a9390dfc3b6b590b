package program

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// echo returns a command that prints its arguments.
func echo(s Streams) *cli.Command {
	return &cli.Command{Name: "echo", Usage: "print arguments", ArgsUsage: "ARGS…",
		Flags: []cli.Flag{&cli.IntFlag{Name: "times", Value: 1, EnvVars: []string{"ECHO_TIMES"}}},
		Action: func(c *cli.Context) error {
			switch c.Args().First() {
			case "fail":
				return io.EOF
			case "quiet":
				return exit.Reported(exit.Mark(io.EOF, exit.ErrRefused))
			}
			_, err := fmt.Fprint(s.Out, c.Int("times"), c.Args().Slice())
			return err
		}}
}

// The race detector fails this test if commands share a flag.
func TestCommandsRunAtTheSameTime(t *testing.T) {
	var running sync.WaitGroup
	for range 4 {
		running.Go(func() {
			var out strings.Builder
			s := Streams{Out: &out, Err: &out}
			code := Run(context.Background(), s, echo(s), []string{"echo", "--help"})
			if code != exit.OK || !strings.Contains(out.String(), "show help") {
				t.Errorf("got code %d and %q, want the help", code, &out)
			}
		})
	}
	running.Wait()
}

func TestRun(t *testing.T) {
	for _, c := range []struct {
		line     string
		code     exit.Code
		out, err string // out is a prefix
	}{
		{"echo a b", exit.OK, "1 [a b]", ""},
		{"echo a --times 3 -7", exit.OK, "3 [a -7]", ""},
		{"echo a --times 010", exit.OK, "10 [a]", ""},
		{"echo help", exit.OK, "1 [help]", ""},
		{"echo h", exit.OK, "1 [h]", ""},
		{"echo times --times 3", exit.OK, "3 [times]", ""},
		{"echo -- --times", exit.OK, "1 [--times]", ""},
		{"echo --help", exit.OK, "NAME:\n   p echo - print arguments", ""},
		{"echo --help-all", exit.OK, "NAME:\n   p echo - print arguments", ""},
		{"echo -- --help-all", exit.OK, "1 [--help-all]", ""},
		{"help echo", exit.OK, "NAME:\n   p echo - print arguments", ""},
		{"", exit.OK, "NAME:\n   p - a program", ""},
		{"--version", exit.OK, "p ", ""},
		{"echo fail", exit.Failed, "", "p: EOF\n"},
		{"echo quiet", exit.Refused, "", ""},
		{"echo --times x", exit.Usage, "",
			"p: --times must be an integer such as 1000, got \"x\"\nTry: p echo --help\n"},
		{"echo --times eyJhbGc.eyJzdWI." + strings.Repeat("s", 43), exit.Usage, "",
			"p: --times is not kept secret, so it must not contain a token; remove the token from it\n" +
				"Try: p echo --help\n"},
		{"tl.a.b.ABCDEFGHIJKLMNOPQRSTUVW234", exit.Usage, "",
			"p: unknown command \"(a token)\"; commands: echo\nTry: p --help\n"},
		{"ehco", exit.Usage, "", "p: unknown command \"ehco\"; did you mean p echo?\nTry: p --help\n"},
	} {
		t.Run(c.line, func(t *testing.T) {
			var out, err strings.Builder
			s := Streams{Out: &out, Err: &err}
			root := &cli.Command{
				Name: "p", Usage: "a program", Subcommands: []*cli.Command{echo(s)},
			}
			words := append([]string{"/bin/p"}, strings.Fields(c.line)...)
			if code := Run(context.Background(), s, root, words); code != c.code {
				t.Errorf("got code %d, want %d", code, c.code)
			}
			if !strings.HasPrefix(out.String(), c.out) || c.out == "" && out.Len() > 0 {
				t.Errorf("got output %q, want %q", out.String(), c.out)
			}
			if err.String() != c.err {
				t.Errorf("got error %q, want %q", err.String(), c.err)
			}
		})
	}
}

func TestEnvironmentIsChecked(t *testing.T) {
	t.Setenv("ECHO_TIMES", "many")
	var err strings.Builder
	s := Streams{Out: io.Discard, Err: &err}
	root := &cli.Command{Name: "p", Subcommands: []*cli.Command{echo(s)}}
	code := Run(context.Background(), s, root, []string{"p", "echo"})
	if code != exit.Usage || !strings.Contains(err.String(), "ECHO_TIMES") {
		t.Errorf("got code %d and %q", code, err.String())
	}
}

func TestEnvironmentIsDecimal(t *testing.T) {
	for text, want := range map[string]string{"08": "8 [a]", "010": "10 [a]"} {
		t.Setenv("ECHO_TIMES", text)
		var out, err strings.Builder
		s := Streams{Out: &out, Err: &err}
		root := &cli.Command{Name: "p", Subcommands: []*cli.Command{echo(s)}}
		Run(context.Background(), s, root, []string{"p", "echo", "a"})
		if out.String() != want || err.String() != "" {
			t.Errorf("%q: got %s, %s, want %s", text, out.String(), err.String(), want)
		}
	}
}

// keyboard is an input that is a terminal.
type keyboard struct{ *strings.Reader }

func (keyboard) IsTerminal() bool { return true }

func TestReadingFromATerminalIsAnnounced(t *testing.T) {
	var log strings.Builder
	(Streams{In: strings.NewReader(""), Err: &log}).Input()
	if log.Len() > 0 {
		t.Errorf("got %q for a pipe", &log)
	}
	(Streams{In: keyboard{}, Err: &log}).Input()
	if !strings.Contains(log.String(), "end the input") {
		t.Errorf("got %q for a terminal", &log)
	}
}

func TestSignalEndsTheWaitForInput(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	in, typed := io.Pipe()
	defer typed.Close()
	input := Streams{In: in, interrupt: ctx}.Input()
	go io.WriteString(typed, "a")
	if _, err := io.ReadFull(input, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	interrupt()
	if _, err := io.ReadAll(input); err != context.Canceled {
		t.Errorf("got %v, want context.Canceled", err)
	}
	whole := Streams{In: strings.NewReader("all"), interrupt: t.Context()}.Input()
	if got, err := io.ReadAll(whole); string(got) != "all" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
