package wording

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode"
)

// In a shape, these bytes stand for the parts of a pattern that are not a character of ASCII.
const (
	anything = "\x01" // .* or .+
	other    = "\x02" // such as \d+
	gap      = "\t"   // between columns; also a group that has spaces or lines
)

// line is the part of a pattern that matches one line.
type line struct {
	parts          []string // expressions, each for a character, a group or a repetition
	shape          string   // has a byte for each part
	atStart, atEnd bool     // whether the pattern reaches the start and the end of the line
}

// text returns the expression of some parts.
func (l line) text(lo, hi int) string { return strings.Join(l.parts[lo:hi], "") }

func (l *line) add(part, shape string) { l.parts, l.shape = append(l.parts, part), l.shape+shape }

// parse compiles a pattern, and divides it into lines.
func parse(pattern string) (*regexp.Regexp, []line, error) {
	tree, err := syntax.Parse("(?m)"+pattern, syntax.Perl)
	if err != nil {
		return nil, nil, err
	}
	parts := []*syntax.Regexp{tree}
	if tree.Op == syntax.OpConcat {
		parts = tree.Sub
	}
	lines := []line{{}}
	for _, part := range parts {
		switch last := &lines[len(lines)-1]; part.Op {
		case syntax.OpBeginLine, syntax.OpBeginText:
			last.atStart = true
		case syntax.OpEndLine, syntax.OpEndText:
			last.atEnd = true
		case syntax.OpLiteral:
			lines = appendLiteral(lines, part.Rune)
		default:
			last.add("(?:"+part.String()+")", shapeOf(part))
		}
	}
	exact, err := regexp.Compile("(?m)" + pattern)
	return exact, lines, err
}

func appendLiteral(lines []line, literal []rune) []line {
	for _, r := range literal {
		switch last := &lines[len(lines)-1]; {
		case r == '\n':
			last.atEnd = true
			lines = append(lines, line{atStart: true})
		case r > unicode.MaxASCII:
			last.add(string(r), other)
		default:
			last.add(regexp.QuoteMeta(string(r)), string(r))
		}
	}
	return lines
}

func shapeOf(part *syntax.Regexp) string {
	if part.Op == syntax.OpStar || part.Op == syntax.OpPlus {
		if op := part.Sub[0].Op; op == syntax.OpAnyChar || op == syntax.OpAnyCharNotNL {
			return anything
		}
	}
	if hasSpace(part) {
		return gap
	}
	return other
}

func hasSpace(part *syntax.Regexp) bool {
	found := part.Op == syntax.OpLiteral && strings.ContainsAny(string(part.Rune), " \n")
	for _, sub := range part.Sub {
		found = found || hasSpace(sub)
	}
	return found
}
