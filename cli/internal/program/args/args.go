// Package args lets flags stand anywhere on a command line: tidelock put x 2 --target 3.
//
// The library that parses flags stops at the first argument that is not a flag. So this package
// sorts the words first: the path of subcommands, the flags, a double hyphen, the arguments. The
// errors for unknown commands and flags suggest similar ones, or else list the known ones.
//
// Value checks the value of a flag, whether it comes from the command line, the environment or the
// configuration file. What a flag takes beyond its Go type is its kind: see Data, NodeID, Input and
// Target.
package args

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// sorter sorts the words of a command line.
type sorter struct {
	program string // its name, for messages
	root    *cli.Command
	called  *cli.Command // see Called
	command *cli.Command // the command found so far
	path    []string
	given   []given
	rest    []string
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
// is the part of it that comes from the command line. After an error, typed has at least the
// program and the subcommands that were found.
func Read(
	root *cli.Command, words []string, lookup func(string) (string, bool),
) (typed, line []string, err error) {
	called := Called(root, words)
	s := sorter{
		program: strings.TrimSuffix(filepath.Base(words[0]), ".exe"),
		root:    root, called: called[len(called)-1], command: root,
	}
	if err = s.take(words); err == nil {
		typed, err = s.sorted(words[0])
	}
	if err != nil {
		return append([]string{words[0]}, s.path...), nil, WithNextStep(err, s.placeOfToken())
	}
	more, err := s.environment(lookup)
	flags := 1 + len(s.path)
	line = slices.Concat(typed[:flags], more, typed[flags:])
	if before := s.divide(); before >= 0 && before < len(s.rest) { // so that typed can be run again
		at := len(typed) - len(s.rest) - 1
		typed = slices.Insert(slices.Delete(typed, at, at+1), at+before, "--")
	}
	return typed, line, WithNextStep(err, s.placeOfToken())
}

// divide returns the number of arguments that the usage of the command has before a double hyphen,
// or -1 if it has none.
func (s *sorter) divide() int { return slices.Index(strings.Fields(s.command.ArgsUsage), "--") }

// take sorts all words but the first.
func (s *sorter) take(words []string) error {
	for i := 1; i < len(words); i++ {
		switch word := words[i]; {
		case word == "--":
			before := len(s.rest)
			s.rest = append(s.rest, words[i+1:]...)
			return s.checkDivided(before)
		case isFlag(word):
			g := parse(word)
			if !g.hasValue && s.takesValue(g.name) {
				if i++; i == len(words) {
					return exit.Usagef("--%s needs a value", g.name)
				}
				g.value, g.hasValue = words[i], true
			}
			s.given = append(s.given, g)
		case s.isDashedFlag(word):
			return exit.Usagef("%s begins with a typographic dash; write --%s, or put -- before it if it "+
				"is an argument", word, strings.TrimLeftFunc(word, isDash))
		default:
			if err := s.word(word); err != nil {
				return err
			}
		}
	}
	return s.checkDivided(-1)
}

// checkDivided refuses arguments unless the double hyphen stands where the usage of the command has
// one. Otherwise the flags of a program that it runs would pass for its own. before counts the
// arguments before the double hyphen, and is -1 without one.
func (s *sorter) checkDivided(before int) error {
	want := s.divide()
	isHelp := func(g given) bool { return slices.Contains(helpNames, g.name) }
	if want < 0 || want == before || len(s.rest) <= want || slices.ContainsFunc(s.given, isHelp) {
		return nil
	}
	return exit.Usagef("the arguments of %s must be %s", s.command.Name, s.command.ArgsUsage)
}

// isDashedFlag reports whether a word is a flag whose hyphens a word processor has made a dash. It
// would pass for an argument.
func (s *sorter) isDashedFlag(word string) bool {
	rest := strings.TrimLeftFunc(word, isDash)
	return rest != word && find(s.called.Flags, parse(rest).name) != nil
}

func isDash(c rune) bool { return c == '-' || plain.IsDash(c) }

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
	switch c := s.command.Command(word); {
	case len(s.command.Subcommands) == 0:
		s.rest = append(s.rest, word)
	case word == "help":
		s.given = append(s.given, given{name: "help"})
	case c != nil:
		s.path, s.command = append(s.path, word), c
	default:
		err := s.unknownCommand(word)
		s.rest = append(s.rest, word)
		return err
	}
	return nil
}

// takesValue reports whether a flag has a value. If the called command lacks the flag, the line is
// invalid; the flags of other commands then help to find the word that the error should name.
func (s *sorter) takesValue(name string) bool {
	if f := find(s.called.Flags, name); f != nil {
		return takesValue(f)
	}
	return takesValue(find(flagsBelow(s.command), name))
}

func find(flags []cli.Flag, name string) cli.Flag {
	for _, f := range flags {
		if slices.Contains(f.Names(), name) {
			return f
		}
	}
	return nil
}

// sorted returns the words in order, and each flag under its first name. It fails if the command
// does not have one of the flags.
func (s *sorter) sorted(program string) ([]string, error) {
	words := append([]string{program}, s.path...)
	for i, g := range s.given {
		f := find(s.command.Flags, g.name)
		if f == nil && !slices.Contains(helpNames, g.name) {
			return nil, s.unknownFlag(g.name)
		}
		if _, isSingle := Plain(f).(*cli.StringFlag); isSingle && g.name == OnMachine &&
			slices.ContainsFunc(s.given[:i], func(other given) bool { return other.name == g.name }) {
			return nil, exit.Usagef("--%s is repeated, but the command acts on one machine", g.name)
		}
		name, value := g.name, ""
		if f != nil {
			name = f.Names()[0]
		}
		if g.hasValue {
			checked, err := Value(f, "--"+g.name, g.value)
			if err != nil {
				return nil, err
			}
			value = "=" + checked
		}
		words = append(words, "--"+name+value)
	}
	if len(s.rest) > 0 {
		words = append(append(words, "--"), s.rest...)
	}
	return words, s.checkArguments()
}
