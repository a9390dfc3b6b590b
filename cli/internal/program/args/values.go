package args

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// Value returns the value of a flag in the form that the library parses. Integers are decimal, and
// lose their leading zeros, because the library would read 010 as 8. where names the flag or the
// environment variable in the error. A misplaced token is refused; see Check.
func Value(f cli.Flag, where, text string) (value string, err error) {
	if err := Check(f, where, text); err != nil {
		return "", err
	}
	if _, isNode := f.(*nodeFlag); isNode {
		if id, err := Node(text); err == nil {
			return strconv.FormatUint(uint64(id), 10), nil
		}
	}
	value, want := text, ""
	switch Plain(f).(type) {
	case *cli.DurationFlag:
		_, err = time.ParseDuration(text)
		want = "a duration such as 500ms or 10s"
	case *cli.IntFlag, *cli.Int64Flag:
		value, err = decimal(text)
		want = "an integer such as 1000"
	case *cli.IntSliceFlag:
		value, err = decimal(strings.Split(List(text), ",")...)
		want = "a list of integers such as 1,64"
	case *cli.Uint64Flag:
		value, err = unsigned(text)
		want = "a non-negative integer such as 2"
	case *cli.Float64Flag:
		_, err = strconv.ParseFloat(text, 64)
		want = "a number such as 1.5"
	case *cli.BoolFlag:
		_, err = strconv.ParseBool(text)
		want = "true or false"
	}
	if err != nil {
		return "", exit.Usagef("%s must be %s, got %q", where, want, text)
	}
	return value, nil
}

// decimal returns integers without leading zeros, separated by commas.
func decimal(numbers ...string) (string, error) {
	for i, text := range numbers {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return "", err
		}
		numbers[i] = strconv.FormatInt(n, 10)
	}
	return strings.Join(numbers, ","), nil
}

// unsigned is decimal for a number without a sign.
func unsigned(text string) (string, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	return strconv.FormatUint(n, 10), err
}

// Node parses the id of a node, 2, or its name in errors and output, node2.
func Node(text string) (core.NodeID, error) {
	digits := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "node")
	id, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || id == 0 {
		return 0, fmt.Errorf("%q is not the id of a node", text)
	}
	return core.NodeID(id), nil
}

// List returns a list with one comma between its elements. In text, commas, semicolons and spaces
// separate elements, and a comma may follow the last one.
func List(text string) string {
	text = strings.NewReplacer(" = ", "=", " =", "=", "= ", "=").Replace(text)
	return strings.Join(strings.FieldsFunc(text, func(c rune) bool {
		return c == ',' || c == ';' || unicode.IsSpace(c)
	}), ",")
}

// Address removes the scheme http or tcp, and the slash at the end of such a URL, from an address.
func Address(text string) string {
	for _, scheme := range []string{"http://", "tcp://"} {
		if len(text) > len(scheme) && strings.EqualFold(text[:len(scheme)], scheme) {
			return strings.TrimSuffix(text[len(scheme):], "/")
		}
	}
	return text
}

// environment returns flags for the environment variables whose values the library would refuse, or
// parse differently.
func (s *sorter) environment(lookup func(string) (string, bool)) (words []string, err error) {
	group := s.root
	for _, name := range s.path { // the library also parses the flags of groups, which nothing reads
		for _, f := range group.Flags {
			if _, _, found := variableOf(f, lookup); found && !slices.Contains(s.command.Flags, f) {
				ignoreVariables(f)
			}
		}
		group = group.Command(name)
	}
	for _, f := range s.command.Flags {
		variable, text, found := variableOf(f, lookup)
		if !found {
			continue
		}
		if s.isGiven(f) {
			ignoreVariables(f)
			continue
		}
		if target, ok := f.(*targetFlag); ok && text == "" {
			return nil, exit.Usagef("%s is empty; unset it, or name %s", variable, target.what)
		}
		if text == "" {
			continue
		}
		value, err := Value(f, variable, text)
		if err != nil {
			return nil, err
		}
		if value != text {
			words = append(words, "--"+f.Names()[0]+"="+value)
			ignoreVariables(f)
		}
	}
	return words, nil
}

// ignoreVariables stops the library from parsing the variables of a flag. It would refuse a bad one
// even if the flag is given. Text cannot be bad, and package connect knows a flag by its variable.
func ignoreVariables(f cli.Flag) {
	if _, isText := Plain(f).(*cli.StringFlag); !isText {
		reflect.ValueOf(Plain(f)).Elem().FieldByName("EnvVars").SetZero()
	}
}

// variableOf returns the first environment variable of a flag that is set, and its value.
func variableOf(f cli.Flag, lookup func(string) (string, bool)) (name, text string, found bool) {
	if f, ok := f.(cli.DocGenerationFlag); ok {
		for _, name := range f.GetEnvVars() {
			if text, found := lookup(name); found {
				return name, text, true
			}
		}
	}
	return "", "", false
}

// isGiven reports whether a flag is on the command line.
func (s *sorter) isGiven(f cli.Flag) bool {
	for _, g := range s.given {
		if find([]cli.Flag{f}, g.name) != nil {
			return true
		}
	}
	return false
}
