package jsonvalue

import (
	"encoding/base64"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// member is a key and its value, by their offsets in the output.
type member struct {
	key, value, end int
	at              int // the offset of the key in the text
}

// memberBytes is the size of a member.
const memberBytes = 32

// encodedNil is what value.AppendNil appends.
const encodedNil = 0xc0

// object reads an object. Its members are encoded in the order of the text, and put in canonical
// order at the end if that is another.
func (p *parser) object(dst []byte, depth int) (_ []byte, err error) {
	p.at++
	start := len(dst)
	dst = append(dst, 0)
	var room [8]member
	members := room[:0]
	for !p.take('}') {
		if len(members) > 0 && !p.take(',') {
			return dst, p.unexpected("a comma or }")
		}
		if p.peek() != '"' {
			return dst, p.unexpected("a key in quotes")
		}
		m := member{key: len(dst), at: p.at}
		key, err := p.string()
		if err != nil {
			return dst, err
		}
		if len(key) > 1 && key[0] == '@' && key[1] == '@' {
			key = key[1:]
		}
		if len(key) > value.MaxKey {
			return dst, p.fail(m.at, "a key of %d bytes, at most %d", len(key), value.MaxKey)
		}
		dst = value.AppendString(dst, key)
		if !p.take(':') {
			return dst, p.unexpected("a colon")
		}
		if dst, err = p.member(dst, &m, depth); err != nil {
			return dst, err
		}
		members = append(members, m)
	}
	return p.table(dst, start, members)
}

// member reads the value of a member whose key has been written.
func (p *parser) member(dst []byte, m *member, depth int) (_ []byte, err error) {
	m.value = len(dst)
	dst, err = p.value(dst, depth+1)
	m.end = len(dst)
	return dst, err
}

// table completes the canonical form of a table whose members were written behind start: they are
// put in order, and those that are nil are left out, except under a string in the exact form.
func (p *parser) table(dst []byte, start int, members []member) ([]byte, error) {
	isNil := func(m member) bool {
		return dst[m.value] == encodedNil && !(p.isExact && keyOf(dst, m).Kind == value.String)
	}
	inOrder, isArray, nils := true, len(members) > 0 || !p.isExact, 0
	for i, m := range members {
		inOrder = inOrder && (i == 0 || compare(dst, members[i-1], m) < 0)
		if isNil(m) {
			nils++
		}
	}
	if !inOrder {
		slices.SortStableFunc(members, func(a, b member) int { return compare(dst, a, b) })
		for i := 1; i < len(members); i++ {
			if compare(dst, members[i-1], members[i]) == 0 {
				return dst, p.fail(members[i].at, "a key that comes twice")
			}
		}
	}
	if nils > 0 {
		members = slices.DeleteFunc(members, isNil)
	}
	for i := 0; i < len(members) && isArray; i++ {
		key := keyOf(dst, members[i])
		isArray = key.Kind == value.Number && key.Number == float64(i+1)
	}
	if !inOrder || nils > 0 || isArray {
		dst = rearrange(dst, start, members, isArray)
	}
	var room [maxHead]byte
	if isArray {
		return putHead(dst, start, value.AppendArray(room[:0], len(members))), nil
	}
	return putHead(dst, start, value.AppendMap(room[:0], len(members))), nil
}

// rearrange writes members after the byte at start in their order, those of an array without their
// keys.
func rearrange(dst []byte, start int, members []member, isArray bool) []byte {
	old := slices.Clone(dst[start+1:])
	offset := start + 1
	dst = dst[:offset]
	for _, m := range members {
		from := m.key
		if isArray {
			from = m.value
		}
		dst = append(dst, old[from-offset:m.end-offset]...)
	}
	return dst
}

func keyOf(dst []byte, m member) value.Token {
	r := value.NewReader(dst[m.key:m.value])
	key, _ := r.Next() // it was written by this package
	return key
}

func compare(dst []byte, a, b member) int { return value.Compare(keyOf(dst, a), keyOf(dst, b)) }

// The keys that make an object stand for another value, if it has no other key.
const (
	bytesMark  = "@bytes"
	mapMark    = "@map"
	numberMark = "@number"
)

// mark reads the beginning of an object whose only key is a mark, up to the colon, and returns the
// mark. At anything else it reads nothing, and returns an empty string.
func (p *parser) mark() string {
	start := p.at
	if p.take('{') && p.peek() == '"' && p.at+1 < len(p.text) &&
		(p.text[p.at+1] == '@' || p.text[p.at+1] == '\\') {
		key, _ := p.string() // object reports the error
		for _, mark := range [...]string{bytesMark, mapMark, numberMark} {
			if string(key) == mark && p.take(':') && !hasNextMember(p.text[p.at:]) {
				return mark
			}
		}
	}
	p.at = start
	return ""
}

// hasNextMember reports whether a comma follows the value at the beginning of text.
func hasNextMember(text []byte) bool {
	depth, inString := 0, false
	for i := 0; i < len(text) && depth >= 0; i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case inString:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		case c == ',' && depth == 0:
			return true
		}
	}
	return false
}

// marked reads the value of a mark, and the end of its object.
func (p *parser) marked(dst []byte, mark string, depth int) (_ []byte, err error) {
	switch p.peek(); mark {
	case bytesMark:
		dst, err = p.bytes(dst)
	case numberMark:
		dst, err = p.special(dst)
	default:
		dst, err = p.pairs(dst, depth)
	}
	if err != nil {
		return dst, err
	}
	if !p.take('}') {
		return dst, p.unexpected("} behind the value of " + mark)
	}
	return dst, nil
}

// bytes reads the value of @bytes: base64, with or without its padding.
func (p *parser) bytes(dst []byte) ([]byte, error) {
	at := p.at
	if p.peek() != '"' {
		return dst, p.unexpected("a string in base64")
	}
	text, err := p.string()
	if err != nil {
		return dst, err
	}
	for len(text) > 0 && text[len(text)-1] == '=' {
		text = text[:len(text)-1]
	}
	data, err := base64.RawStdEncoding.AppendDecode(nil, text)
	if err != nil {
		return dst, p.fail(at, "invalid base64")
	}
	if err := p.checkRoom(dst, len(data)); err != nil {
		return dst, err
	}
	return value.AppendString(dst, data), nil
}

// special reads the value of @number.
func (p *parser) special(dst []byte) ([]byte, error) {
	for word, f := range map[string]float64{
		`"inf"`: math.Inf(1), `"-inf"`: math.Inf(-1), `"nan"`: math.NaN(),
	} {
		if p.word(word) {
			return value.AppendNumber(dst, f), nil
		}
	}
	return dst, p.unexpected(`"inf", "-inf" or "nan"`)
}

// pairs reads the value of @map: a list of [key,value].
func (p *parser) pairs(dst []byte, depth int) (_ []byte, err error) {
	if !p.take('[') {
		return dst, p.unexpected("a list of [key,value]")
	}
	start := len(dst)
	dst = append(dst, 0)
	var members []member
	for !p.take(']') {
		if len(members) > 0 && !p.take(',') {
			return dst, p.unexpected("a comma or ]")
		}
		if !p.take('[') {
			return dst, p.unexpected("[key,value]")
		}
		p.peek()
		m := member{key: len(dst), at: p.at}
		if dst, err = p.value(dst, value.MaxDepth); err != nil && !p.isTooDeep { // a key is no table
			return dst, err
		}
		r := value.NewReader(dst[m.key:])
		if key, err := r.Next(); err != nil || value.CheckKey(key) != nil {
			return dst, p.fail(m.at, "a key that is neither an integer nor a string of at most %d bytes",
				value.MaxKey)
		}
		if !p.take(',') {
			return dst, p.unexpected("a comma")
		}
		if dst, err = p.member(dst, &m, depth); err != nil {
			return dst, err
		}
		if !p.take(']') {
			return dst, p.unexpected("] behind [key,value")
		}
		members = append(members, m)
	}
	return p.table(dst, start, members)
}
