package jsonvalue

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxValidDepth is the depth of tables beyond which json.Valid reads no further.
const maxValidDepth = 10_000

// Literal appends the canonical form of an argument that is written as a word, as on a command line
// or in a Redis command. A word that is JSON means what Parse makes of it, any other word is a
// string. JSON that has no value, such as an object with a key twice, is a *SyntaxError.
//
// Unlike Parse, Literal accepts the integer 2^53, which the command line prints with its digits.
func Literal(dst, word []byte) ([]byte, error) { return Limit(0).Literal(dst, word) }

// Literal is the function Literal within the limit, which holds for words that are JSON.
func (l Limit) Literal(dst, word []byte) ([]byte, error) {
	p := parser{text: word, limit: l, start: len(dst)}
	return p.literal(dst)
}

func (p *parser) literal(dst []byte) ([]byte, error) {
	word := p.text
	p.takesMaxInteger = true
	if strings.IndexByte(`-0123456789tfn"[{`, p.peek()) < 0 {
		return value.AppendString(dst, word), nil
	}
	parsed, err := p.all(dst, 0)
	if err == nil || IsRounded(err) {
		return parsed, err
	}
	isTooDeep := p.isTooDeep &&
		bytes.Count(word, []byte("["))+bytes.Count(word, []byte("{")) > maxValidDepth
	if utf8.Valid(word) && (isTooDeep || json.Valid(word)) {
		return dst, err
	}
	return value.AppendString(dst, word), nil
}
