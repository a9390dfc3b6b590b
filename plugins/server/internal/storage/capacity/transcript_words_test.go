package capacity_test

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	kib = 1 << 10
	mib = 1 << 20
	gib = 1 << 30
)

// step is a line of a transcript. Its methods take the arguments, and keep the first error.
type step struct {
	verb    string
	words   []string
	options map[string]string
	isRead  map[string]bool
	times   int
	err     error
}

func parseStep(line string) *step {
	words := strings.Fields(line)
	s := &step{verb: words[0], options: map[string]string{}, isRead: map[string]bool{}, times: 1}
	for _, word := range words[1:] {
		if name, value, ok := strings.Cut(word, "="); ok {
			s.options[name] = value
		} else if n, err := strconv.Atoi(word[1:]); word[0] == 'x' && err == nil {
			s.times = n
		} else {
			s.words = append(s.words, word)
		}
	}
	return s
}

func (s *step) fail(format string, args ...any) {
	s.err = cmp.Or(s.err, fmt.Errorf(format, args...))
}

// end returns the first error. An argument that was not taken is one.
func (s *step) end() error {
	for name := range s.options {
		if !s.isRead[name] {
			s.fail("unknown option %s", name)
		}
	}
	if len(s.words) > 0 {
		s.fail("unexpected %s", s.words[0])
	}
	return s.err
}

// word takes the next word.
func (s *step) word() string {
	if len(s.words) == 0 {
		s.fail("an argument is missing")
		return ""
	}
	word := s.words[0]
	s.words = s.words[1:]
	return word
}

// has takes a word, and reports whether it was there.
func (s *step) has(word string) bool {
	n := len(s.words)
	s.words = slices.DeleteFunc(s.words, func(w string) bool { return w == word })
	return len(s.words) < n
}

// read sets the variables whose options are given.
func (s *step) read(variables map[string]any) {
	for name, variable := range variables {
		value, ok := s.options[name]
		if !ok {
			continue
		}
		s.isRead[name] = true
		switch v := variable.(type) {
		case *string:
			*v = value
		case *bool:
			*v = value == "yes"
		case *int64:
			*v = s.number(value)
		case *[]core.NodeID:
			*v = s.nodes(value)
		}
	}
}

var (
	termPattern = regexp.MustCompile(`^([+-]?[0-9.]+)(KiB|MiB|GiB|%|)`)
	units       = map[string]float64{"": 1, "KiB": kib, "MiB": mib, "GiB": gib, "%": gib / 100.0}
)

// number parses a sum of sizes.
func (s *step) number(text string) (sum int64) {
	for rest := text; rest != ""; {
		m := termPattern.FindStringSubmatch(rest)
		if m == nil {
			s.fail("%s is no number", text)
			return 0
		}
		n, err := strconv.ParseFloat(m[1], 64)
		s.err = cmp.Or(s.err, err)
		sum, rest = sum+int64(n*units[m[2]]), rest[len(m[0]):]
	}
	return sum
}

func (s *step) nodes(list string) (ids []core.NodeID) {
	for id := range strings.SplitSeq(list, ",") {
		if id != "none" {
			ids = append(ids, core.NodeID(s.number(id)))
		}
	}
	return ids
}

// inUnits prints a size. It has decimals unless it is exact.
func inUnits(n int64) string {
	unit, name := int64(mib), "MiB"
	switch {
	case n >= math.MaxInt64/16:
		return "unlimited"
	case n < 10*kib && n%kib != 0 || n == 0:
		return fmt.Sprint(n)
	case n < mib:
		unit, name = kib, "KiB"
	case n%gib == 0:
		unit, name = gib, "GiB"
	}
	if n%unit == 0 {
		return fmt.Sprint(n/unit, name)
	}
	return fmt.Sprintf("%.2f%s", float64(n)/float64(unit), name)
}

// joined prints a list as 1,2,3.
func joined[T any](list []T) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(list), "[]"), " ", ",")
}

// inRounds prints ascending rounds. Four or more at equal distances are a range.
func inRounds(rounds []int) string {
	if len(rounds) == 1 {
		return fmt.Sprint("round ", rounds[0])
	}
	var parts []string
	for len(rounds) > 0 {
		n := 1
		for n < len(rounds) && rounds[n]-rounds[n-1] == rounds[1]-rounds[0] {
			n++
		}
		switch {
		case n < 4:
			n, parts = 1, append(parts, fmt.Sprint(rounds[0]))
		case rounds[1] == rounds[0]+1:
			parts = append(parts, fmt.Sprint(rounds[0], " to ", rounds[n-1]))
		default:
			parts = append(parts, fmt.Sprint(rounds[0], ", ", rounds[1], " ... ", rounds[n-1]))
		}
		rounds = rounds[n:]
	}
	return "rounds " + strings.Join(parts, ", ")
}

// print adds output, in lines of at most 100 columns.
func (c *cluster) print(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	for len(text) > 100 {
		i := strings.LastIndexByte(text[:101], ' ')
		c.output, text = append(c.output, text[:i]), "   "+text[i:]
	}
	c.output = append(c.output, text)
}

// printRuns prints lines, and equal neighbours once with their number.
func (c *cluster) printRuns(lines []string) {
	for len(lines) > 0 {
		n := 1
		for n < len(lines) && lines[n] == lines[0] {
			n++
		}
		c.print("%s%s", counted(n), lines[0])
		lines = lines[n:]
	}
}

func counted(n int) string {
	if n == 1 {
		return ""
	}
	return fmt.Sprint(n, "x ")
}
