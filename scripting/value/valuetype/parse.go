package valuetype

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// MaxParts is the maximum number of names, strings and pairs of brackets in a type. It bounds the
// recursion, and how often Check reads a value.
const MaxParts = 64

var (
	basicNames = []string{"any", "nil", "boolean", "integer", "number", "string", "table"}
	identifier = quote.Pattern(`^[A-Za-z_]\w{0,63}`)
	quoted     = quote.Pattern(`^("[^"]*"|'[^']*')`)
)

// Parse parses the type at the beginning of text, and returns the text after it.
func Parse(text string) (t *Type, rest string, err error) {
	return (&parser{rest: text}).parse()
}

// OrAny returns the type that text begins with, or the type any if there is none.
func OrAny(text string) *Type {
	if t, _, err := Parse(text); err == nil {
		return t
	}
	return &Type{name: "any"}
}

// parser is a recursive descent parser. After an error it sees no more input.
type parser struct {
	rest  string
	parts int
	err   error
	names *Names // nil: the syntax of the function Parse
}

func (p *parser) parse() (t *Type, rest string, err error) {
	text := p.rest
	t = p.union()
	if p.err != nil {
		return nil, text, p.err
	}
	return t, strings.TrimSpace(p.rest), nil
}

func (p *parser) union() *Type {
	t := p.suffixed()
	for p.accept("|") {
		t = t.or(p.suffixed())
	}
	return t
}

func (p *parser) suffixed() *Type {
	for t := p.primary(); ; {
		switch {
		case p.accept("[]"):
			p.count()
			t = &Type{kind: array, parts: []*Type{t}}
		case !p.accept("?"):
			return t
		case p.names == nil:
			t = t.OrNil()
		default: // OrNil would read definitions, which may have a cycle until Names.Close
			p.count()
			t = t.or(&Type{name: "nil"})
		}
	}
}

func (p *parser) primary() *Type {
	p.count()
	if p.accept("(") {
		defer p.expect(")")
		return p.union()
	}
	if t := p.extended(); t != nil {
		return t
	}
	if p.accept("{") {
		return p.record()
	}
	if text := p.match(quoted()); text != "" {
		return &Type{kind: literal, name: text[1 : len(text)-1]}
	}
	name := p.match(identifier())
	switch {
	case name == "table" && p.accept("<"):
		key := p.union()
		p.expect(",")
		defer p.expect(">")
		return &Type{kind: dictionary, parts: []*Type{key, p.union()}}
	case name == "":
		p.fail("a type is missing")
	case !slices.Contains(basicNames, name):
		p.fail("unknown type %s; types: %s", name, strings.Join(basicNames, ", "))
	}
	return &Type{name: name}
}

func (p *parser) record() *Type {
	t := &Type{kind: record}
	for more := true; more; more = p.accept(",") {
		name, isOptional := p.match(identifier()), p.accept("?")
		if name == "" || slices.Contains(t.names, name) {
			p.fail("each field needs a name of its own")
		}
		p.expect(":")
		field := p.union()
		if isOptional {
			field = field.OrNil()
		}
		t.names, t.parts = append(t.names, name), append(t.parts, field)
	}
	p.expect("}")
	return t
}

func (p *parser) count() {
	limit := MaxParts
	if p.names != nil {
		limit = MaxNamedParts
	}
	if p.parts++; p.parts > limit {
		p.fail("the type has more than %d parts", limit)
	}
}

func (p *parser) accept(token string) (ok bool) {
	p.rest, ok = strings.CutPrefix(strings.TrimLeft(p.rest, " \t"), token)
	return ok
}

func (p *parser) expect(token string) {
	if !p.accept(token) {
		p.fail("%s is missing", token)
	}
}

func (p *parser) match(pattern *regexp.Regexp) string {
	token := pattern.FindString(strings.TrimLeft(p.rest, " \t"))
	p.accept(token)
	return token
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err, p.rest = fmt.Errorf(format, args...), ""
	}
}
