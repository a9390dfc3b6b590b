package args

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// Value returns the value of a flag in the form that the library parses. where names the flag or
// the environment variable in the error.
func Value(f cli.Flag, where, text string) (string, error) {
	value, ok, want := text, true, ""
	switch f.(type) {
	case *cli.DurationFlag:
		value, ok = duration(text)
		want = "a duration such as 500ms or 10s"
	case *cli.IntFlag, *cli.Int64Flag:
		value, ok = integer(text)
		want = "an integer"
	case *cli.UintFlag, *cli.Uint64Flag:
		value, ok = integer(withoutNode(f, text))
		ok = ok && !strings.HasPrefix(value, "-")
		want = "a non-negative integer"
	case *cli.BoolFlag:
		value, ok = truth(text)
		want = "true or false"
	}
	if !ok {
		return "", exit.Usagef("%s must be %s, got %q", where, want, text)
	}
	return value, nil
}

// names maps the names of units to those of package time.
var names = strings.NewReplacer("milliseconds", "ms", "millisecond", "ms", "msec", "ms",
	"seconds", "s", "second", "s", "secs", "s", "sec", "s",
	"minutes", "m", "minute", "m", "mins", "m", "min", "m",
	"hours", "h", "hour", "h", "hrs", "h", "hr", "h")

func duration(text string) (string, bool) {
	value := names.Replace(strings.ToLower(withoutBlanks(text)))
	_, err := time.ParseDuration(value)
	return value, err == nil
}

// integer parses a decimal number with leading zeros, so 010 is ten, or any integer literal of Go.
// Underscores may group digits. Commas and points may not: depending on the country, 1.000 is one
// or a thousand.
func integer(text string) (string, bool) {
	value := strings.TrimSpace(text)
	sign := ""
	if strings.HasPrefix(value, "-") || strings.HasPrefix(value, "+") {
		sign, value = strings.Trim(value[:1], "+"), value[1:]
	}
	if digits := strings.TrimLeft(value, "0"); value != "" && isDigits(value) {
		return sign + digits + strings.Repeat("0", max(0, 1-len(digits))), true
	}
	n, err := strconv.ParseUint(value, 0, 64)
	return sign + strconv.FormatUint(n, 10), err == nil
}

// withoutNode returns 2 for node2 if the flag takes the id of a node.
func withoutNode(f cli.Flag, text string) string {
	named, ok := f.(cli.DocGenerationFlag)
	if !ok || !strings.Contains(named.GetUsage(), "`ID`") {
		return text
	}
	if id, err := Node(text); err == nil {
		return strconv.FormatUint(uint64(id), 10)
	}
	return text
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

func isDigits(text string) bool { return strings.Trim(text, "0123456789") == "" }

func truth(text string) (string, bool) {
	switch value := strings.ToLower(strings.TrimSpace(text)); value {
	case "yes", "y", "on":
		return "true", true
	case "no", "n", "off":
		return "false", true
	default:
		_, err := strconv.ParseBool(value)
		return value, err == nil
	}
}

func withoutBlanks(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsSpace(c) {
			return -1
		}
		return c
	}, text)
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
// parse differently. It removes a carriage return at the end of a value: files of variables that
// were saved on Windows have one.
func (s *sorter) environment(lookup func(string) (string, bool)) (words []string, err error) {
	for _, f := range s.command.Flags {
		named, ok := f.(cli.DocGenerationFlag)
		if !ok || s.isGiven(f) {
			continue
		}
		for _, variable := range named.GetEnvVars() {
			text, found := lookup(variable)
			if !found {
				continue
			}
			isMachine := f.Names()[0] == OnMachine
			if text == "" && isMachine { // as from a variable of the shell that is not set
				return nil, exit.Usagef("%s is empty; unset it, or name a machine, such as default", variable)
			}
			if text == "" {
				break
			}
			value, err := Value(f, variable, strings.TrimRight(text, "\r\n"))
			if err != nil {
				return nil, err
			}
			if value != text {
				words = append(words, fmt.Sprintf("--%s=%s", f.Names()[0], value))
				if !isMachine { // its variable distinguishes it from other flags of that name
					ignoreVariables(f)
				}
			}
			break
		}
	}
	return words, nil
}

// ignoreVariables stops the library from reading the environment variables of a flag.
func ignoreVariables(f cli.Flag) {
	switch f := f.(type) {
	case *cli.StringFlag:
		f.EnvVars = nil
	case *cli.DurationFlag:
		f.EnvVars = nil
	case *cli.IntFlag:
		f.EnvVars = nil
	case *cli.Int64Flag:
		f.EnvVars = nil
	case *cli.UintFlag:
		f.EnvVars = nil
	case *cli.Uint64Flag:
		f.EnvVars = nil
	case *cli.BoolFlag:
		f.EnvVars = nil
	}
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
