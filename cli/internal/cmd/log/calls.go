package log

import (
	"fmt"
	"slices"
	"strings"
)

// The numbers of calls, of further names, and of arguments of a call, that one line shows.
const maxCalls, maxNames, maxArguments = 3, 5, 8

// callWords formats a call as on a command line, without so many of its first arguments.
func callWords(request []byte, skipped int) string {
	name, a, ok := open(request)
	if !ok {
		return shorten(string(request))
	}
	if words := reservedWords[name]; words != nil { // within a batch, where it fails
		return labelled(words(a), "")
	}
	words := []string{shorten(name)}
	for i := skipped; i < min(len(a), skipped+maxArguments); i++ {
		words = append(words, a.text(i))
	}
	if n := len(a) - skipped - maxArguments; n > 0 {
		words = append(words, fmt.Sprintf("… (%s)", counted(n, "more argument")))
	}
	return strings.Join(words, " ")
}

// callList formats the first of some calls, and names the functions of the others.
type callList struct {
	first []string
	more  int
	names []string // of more; at most maxNames, and then an ellipsis
}

// add adds a call; see labelled and callWords.
func (l *callList) add(label string, request []byte, skipped int) {
	if len(l.first) < maxCalls {
		l.first = append(l.first, labelled(label, callWords(request, skipped)))
		return
	}
	l.more++
	switch name := shorten(nameOf(request)); {
	case len(l.names) > maxNames || slices.Contains(l.names, name):
	case len(l.names) == maxNames:
		l.names = append(l.names, "…")
	default:
		l.names = append(l.names, name)
	}
}

// String returns the calls as one line.
func (l *callList) String() string {
	text := strings.Join(l.first, "; ")
	if l.more > 0 {
		text += fmt.Sprintf("; and %d more of %s", l.more, strings.Join(l.names, ", "))
	}
	return text
}
