package program

import (
	"bytes"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// Advice returns a writer for text that may tell the user to run raft-client or raft-node, as JSON,
// replicated texts and the messages of nodes do. It writes "tidelock" or "tidelock node"
// instead, unless this program is itself one of those links. A command must be within one Write.
// MainWith applies it to s.Err, and Run to help. It is not for stored data.
func (s Streams) Advice(w io.Writer) io.Writer {
	if s.substitutes == nil {
		return w
	}
	return adviceWriter{w, s.substitutes}
}

// Advised returns a text as Advice writes it, for a hint that is printed among stored data.
func (s Streams) Advised(text string) string {
	var b strings.Builder
	_, _ = io.WriteString(s.Advice(&b), text) // never fails
	return b.String()
}

// Advising returns the streams for a command that prints no stored data, with Advice on Out.
func (s Streams) Advising() Streams {
	s.Out = s.Advice(s.Out)
	return s
}

// Plain returns the writer that Advice was applied to, and any other as it is.
func Plain(w io.Writer) io.Writer {
	if a, ok := w.(adviceWriter); ok {
		return Plain(a.w)
	}
	return w
}

// Examples returns a writer for the help of root, which runs under the name self. Unless root is a
// link, the examples then name self.
func Examples(w io.Writer, root *cli.Command, self string) io.Writer {
	with := newSubstitutes(func() *cli.Command { return root }, self)
	return Streams{substitutes: with}.Advice(w)
}

// Rename makes Advice call this program self. It is for a process that a command has started under
// another name.
func (s Streams) Rename(self string) {
	if s.substitutes != nil {
		s.substitutes.rename(self)
	}
}

// substitutes are the commands of this program that stand in for other programs.
type substitutes struct {
	root func() *cli.Command // has the commands client and node, unless it is a link
	self string              // the name of this program
}

// mention matches what makes the name of a program a path or a value, the end of that name, and the
// next word.
var mention = quote.Pattern(`(--[\w.-]+ |[\w/.=:@-])?raft-(client|node)(\s+[\w.-]*\w)`)

func newSubstitutes(root func() *cli.Command, self string) *substitutes {
	s := &substitutes{root: sync.OnceValue(root)}
	s.rename(self)
	return s
}

func (s *substitutes) rename(self string) {
	if s.self = nameOf(self); quote.Shell(s.self) != s.self { // it may be written into JSON
		s.self = s.root().Name
	}
}

// nameOf returns the name of a program for messages.
func nameOf(path string) string { return strings.TrimSuffix(filepath.Base(path), ".exe") }

// replace rewrites a match of mention if it begins a command. A machine, host or directory may
// have the name of a program too, so a subcommand or flag of that program must follow.
func (s *substitutes) replace(match []byte) []byte {
	parts := mention().FindStringSubmatch(string(match))
	c, word := s.root().Command(parts[2]), strings.TrimSpace(parts[3])
	if c == nil || parts[1] != "" {
		return match
	}
	flag, isFlag := strings.CutPrefix(word, "--")
	isNamed := func(f cli.Flag) bool { return slices.Contains(f.Names(), flag) }
	if c.Command(word) == nil && !(isFlag && slices.ContainsFunc(c.Flags, isNamed)) {
		return match
	}
	if c.Name == "client" && s.root().Command(word) != nil {
		return []byte(s.self + parts[3])
	}
	return []byte(s.self + " " + c.Name + parts[3])
}

// adviceWriter is the result of Streams.Advice.
type adviceWriter struct {
	w    io.Writer
	with *substitutes
}

// Write implements io.Writer.
func (a adviceWriter) Write(text []byte) (int, error) {
	if !bytes.Contains(text, []byte("raft-")) {
		return a.w.Write(text)
	}
	if _, err := a.w.Write(mention().ReplaceAllFunc(text, a.with.replace)); err != nil {
		return 0, err
	}
	return len(text), nil
}

// IsTerminal reports whether the text goes to a terminal.
func (a adviceWriter) IsTerminal() bool { return IsTerminal(a.w) }

// StopGate follows each hint to stop a node that may be a healthy voter.
const StopGate = "before the stop, wait for tidelock ready --safe; only with fewer than three " +
	"voters or a machine with one replica, wait for cluster status instead"
