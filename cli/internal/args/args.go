// Package args lets flags stand anywhere on a command line: raft-client put x 2 --target 3.
//
// The library that parses flags stops at the first argument that is not a flag. So this package
// sorts the words first: the path of subcommands, the flags, a double hyphen, the arguments. The
// errors for unknown commands and flags list the known ones.
package args

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
)

// sorter sorts the words of a command line.
type sorter struct {
	program  string         // its name, for messages
	flags    []cli.Flag     // flags of the command found so far
	commands []*cli.Command // its subcommands
	runs     bool           // the command has an action, so it may have arguments
	path     []string
	given    []given
	rest     []string
}

// given is a flag of the command line, without hyphens.
type given struct {
	name, value string
	hasValue    bool
}

// OnMachine is the name of the flag that chooses a machine of a cluster.
const OnMachine = "on-machine"

// HelpAll is the name of the flag that prints the help with all flags.
const HelpAll = "help-all"

// helpNames are flags that every command has.
var helpNames = []string{"help", "h", HelpAll}

// Read returns the words, the program's name first, in an order that the library parses. Words
// after a double hyphen, negative numbers and single hyphens are arguments. The word help means the
// flag --help where a subcommand is expected. Errors are exit.ErrUsage.
//
// line includes the flags that environment variables set, and is for the library to parse; typed
// is the part of it that comes from the command line.
func Read(
	root *cli.Command, words []string, lookup func(string) (string, bool),
) (typed, line []string, err error) {
	s := sorter{program: strings.TrimSuffix(filepath.Base(words[0]), ".exe")}
	s.enter(root)
	if err := s.take(words); err != nil {
		return nil, nil, err
	}
	if typed, err = s.sorted(words[0]); err != nil {
		return nil, nil, err
	}
	more, err := s.environment(lookup)
	flags := 1 + len(s.path)
	return typed, slices.Concat(typed[:flags], more, typed[flags:]), err
}

// enter makes c the command found so far.
func (s *sorter) enter(c *cli.Command) {
	s.flags, s.commands, s.runs = c.Flags, c.Subcommands, c.Action != nil
}

// take sorts all words but the first.
func (s *sorter) take(words []string) error {
	for i := 1; i < len(words); i++ {
		word := s.withHyphens(words[i])
		switch {
		case word == "--":
			s.rest = append(s.rest, words[i+1:]...)
			i = len(words)
		case isFlag(word):
			g := parse(word)
			if !g.hasValue && s.takesValue(g.name) {
				if i++; i == len(words) {
					return exit.Usagef("--%s needs a value", g.name)
				}
				g.value, g.hasValue = words[i], true
			}
			s.given = append(s.given, g)
		default:
			if err := s.word(word); err != nil {
				return err
			}
		}
	}
	return nil
}

// withHyphens replaces a dash before the name of a flag by two hyphens: word processors write it.
func (s *sorter) withHyphens(word string) string {
	name := strings.TrimLeft(word, "‐‑‒–—−")
	if key, _, _ := strings.Cut(name, "="); name == word || find(s.flags, key) == nil {
		return word
	}
	return "--" + name
}

func isFlag(word string) bool {
	if !strings.HasPrefix(word, "-") || word == "-" {
		return false
	}
	_, err := strconv.ParseFloat(word, 64)
	return err != nil
}

func parse(word string) given {
	word = strings.TrimPrefix(strings.TrimPrefix(word, "-"), "-")
	name, value, found := strings.Cut(word, "=")
	return given{name, value, found}
}

// word adds a word that is not a flag: a subcommand if the command has any, else an argument.
func (s *sorter) word(word string) error {
	if len(s.commands) == 0 {
		s.rest = append(s.rest, word)
		return nil
	}
	if word == "help" {
		s.given = append(s.given, given{name: "help"})
		return nil
	}
	var names []string
	for _, c := range s.commands {
		if c.HasName(word) {
			s.path = append(s.path, word)
			s.enter(c)
			return nil
		}
		names = append(names, c.Name)
	}
	if s.runs {
		s.rest = append(s.rest, word)
		return nil
	}
	if found := pathsTo(word, append([]string{s.program}, s.path...), s.commands); found != nil {
		return exit.Usagef("unknown command %q; did you mean %s?", word, strings.Join(found, ", or "))
	}
	return exit.Usagef("unknown command %q; commands: %s", word, strings.Join(names, ", "))
}

// pathsTo returns the command lines of the visible commands of a name, at any depth below a path.
func pathsTo(name string, path []string, commands []*cli.Command) (lines []string) {
	for _, c := range commands {
		if c.Hidden {
			continue
		}
		here := append(slices.Clip(path), c.Name)
		if c.HasName(name) {
			lines = append(lines, strings.Join(here, " "))
		}
		lines = append(lines, pathsTo(name, here, c.Subcommands)...)
	}
	return lines
}

// takesValue reports whether a flag has a value. It searches the command found so far, then the
// commands below it, because the subcommand may follow the flag.
func (s *sorter) takesValue(name string) bool {
	f := find(s.flags, name)
	for below := s.commands; f == nil && len(below) > 0; {
		var next []*cli.Command
		for _, c := range below {
			if f == nil {
				f = find(c.Flags, name)
			}
			next = append(next, c.Subcommands...)
		}
		below = next
	}
	d, ok := f.(cli.DocGenerationFlag)
	return ok && d.TakesValue()
}

func find(flags []cli.Flag, name string) cli.Flag {
	for _, f := range flags {
		if slices.Contains(f.Names(), name) {
			return f
		}
	}
	return nil
}

// sorted returns the words in order. It fails if the command does not have one of the flags.
func (s *sorter) sorted(program string) ([]string, error) {
	words := append([]string{program}, s.path...)
	for i, g := range s.given {
		f := find(s.flags, g.name)
		if f == nil && !slices.Contains(helpNames, g.name) {
			return nil, s.unknown(g.name)
		}
		if _, isSingle := f.(*cli.StringFlag); isSingle && g.name == OnMachine &&
			slices.ContainsFunc(s.given[:i], func(other given) bool { return other.name == g.name }) {
			return nil, exit.Usagef("--%s is repeated, but the command acts on one machine", g.name)
		}
		word := "--" + g.name
		if g.hasValue {
			value, err := Value(f, word, g.value)
			if err != nil {
				return nil, err
			}
			word += "=" + value
		}
		words = append(words, word)
	}
	if len(s.rest) > 0 {
		words = append(append(words, "--"), s.rest...)
	}
	return words, nil
}

// unknown is the error for an unknown flag. It lists the flags with the same prefix up to the last
// dot: for --store.wal.colour, those that begin with --store.wal.
func (s *sorter) unknown(name string) error {
	prefix := name[:strings.LastIndex(name, ".")+1]
	var names []string
	for _, f := range s.flags {
		known := f.Names()[0]
		if strings.HasPrefix(known, prefix) && (prefix != "" || !strings.Contains(known, ".")) {
			names = append(names, "--"+known)
		}
	}
	slices.Sort(names)
	command := strings.Join(append([]string{""}, s.path...), " ")
	if name == OnMachine {
		return exit.Usagef("--%s does not apply to %s, which does not act on one machine of a "+
			"cluster", name, cmp.Or(strings.TrimSpace(command), "this command"))
	}
	if name == "machine" && find(s.flags, OnMachine) != nil {
		return exit.Usagef("unknown flag --%s%s; did you mean --%s?", name, of(command), OnMachine)
	}
	if len(s.commands) == 0 && name != strings.ToLower(name) { // as in a random token
		return exit.Usagef("unknown flag --%s%s; if it is an argument, put -- before it", name,
			of(command))
	}
	if len(names) == 0 {
		return exit.Usagef("unknown flag --%s%s", name, of(command))
	}
	return exit.Usagef("unknown flag --%s%s; flags: %s",
		name, of(command), strings.Join(names, ", "))
}

func of(command string) string {
	if command == "" {
		return ""
	}
	return " of" + command
}
