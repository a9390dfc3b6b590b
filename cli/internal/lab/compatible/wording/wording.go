// Package wording compares output with the regular expression that a released guide or script has
// for it, and ignores the wording of messages.
//
// A line or a JSON string is wording if it has two words, and so is a row of a table and the JSON
// field message. For a piece of a line, one word is enough. All else must match: values, pairs of
// the form name=value in any line, and JSON, to whose objects fields may be added.
package wording

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// word matches a word of a sentence. Numbers, flags, paths and pairs are not words.
	word = regexp.MustCompile(`^\(?[A-Za-z][A-Za-z']*[,.:;)]*$`)
	// pair matches name=value, without the punctuation of a sentence around it.
	pair = regexp.MustCompile(`(?:^|[ \t])([a-z_]+=[^ \t]*?)[,.:;)]*(?:[ \t]|$)`)
)

// Matches reports whether output matches a pattern but for its wording. In the pattern, ^ and $
// match at each line. If it begins with \A and has no wording, the output may have no more values.
func Matches(pattern, output string) (bool, error) {
	exact, lines, err := parse(pattern)
	if err != nil || exact.MatchString(output) {
		return err == nil, err
	}
	rest := strings.Split(output, "\n")
	if strings.HasPrefix(pattern, `\A`) && !slices.ContainsFunc(lines, line.isVague) &&
		countValues(rest) > len(lines) {
		return false, nil
	}
	for _, l := range lines {
		facts := l.facts()
		if len(facts) == 0 {
			continue
		}
		i := slices.IndexFunc(rest, func(got string) bool { return hasAll(got, facts) })
		if i < 0 {
			return false, nil
		}
		rest = rest[i+1:]
	}
	return true, nil
}

// IsIn reports whether a valid pattern has any wording.
func IsIn(pattern string) bool {
	_, lines, _ := parse(pattern) // an invalid one has no lines
	return slices.ContainsFunc(lines, func(l line) bool {
		hasValues := l.isJSON() || pair.MatchString(l.shape)
		isPieceOfText := l.mayBeOfSentence() && !hasValues
		return isText(l.shape) || isPieceOfText
	})
}

// IsString reports whether the value of a JSON field is wording.
func IsString(field, value string) bool { return field == "message" || hasTwoWords(value) }

func hasTwoWords(text string) bool { return countWords(text) >= 2 }

// mayBeOfSentence reports whether the pattern is for a piece of a line, and has a word.
func (l line) mayBeOfSentence() bool { return !l.atStart && countWords(l.shape) > 0 }

func countWords(text string) (n int) {
	for _, token := range strings.Fields(strings.ReplaceAll(text, anything, " ")) {
		if word.MatchString(token) {
			n++
		}
	}
	return n
}

// isText reports whether a line is a sentence or a row of a table.
func isText(shape string) bool {
	return hasTwoWords(shape) || strings.Contains(shape, "  ") || strings.Contains(shape, gap)
}

func countValues(lines []string) (n int) {
	for _, text := range lines {
		isValue := opening.MatchString(text) || !isText(text)
		if text != "" && isValue {
			n++
		}
	}
	return n
}

func hasAll(text string, facts []string) bool {
	return !slices.ContainsFunc(facts, func(fact string) bool {
		return !regexp.MustCompile(fact).MatchString(text) // it consists of parts of a valid one
	})
}

// isVague reports whether the line may stand for any number of lines.
func (l line) isVague() bool {
	isWording := !l.isJSON() && isText(l.shape)
	return l.shape == anything || isWording
}

// facts returns the expressions that one line of the output must match.
func (l line) facts() []string {
	if l.isJSON() {
		return []string{l.anchored(l.openJSON())}
	}
	facts, first := l.pairs()
	switch {
	case first == 0 || l.isVague() || l.mayBeOfSentence():
		return facts
	case len(facts) > 0 && !l.atStart:
		return facts
	case len(facts) > 0:
		return append(facts, "^"+l.text(0, first)+"[a-z_]+=")
	}
	return []string{l.anchored(l.text(0, first), l.atEnd)}
}

// pairs returns an expression for each name=value, and the position of the first or of the end.
func (l line) pairs() (facts []string, first int) {
	first = len(l.shape)
	for at := 0; ; {
		found := pair.FindStringSubmatchIndex(l.shape[at:])
		if found == nil {
			return facts, first
		}
		lo, hi := at+found[2], at+found[3]
		fact := `(?:^|\s)` + l.text(lo, hi)
		if hi < len(l.shape) || l.atEnd {
			fact += `[,.:;)]*(?:\s|$)`
		}
		facts, first, at = append(facts, fact), min(first, lo), hi
	}
}

func (l line) anchored(text string, atEnd bool) string {
	if l.atStart {
		text = "^" + text
	}
	if atEnd {
		text += "$"
	}
	return text
}
