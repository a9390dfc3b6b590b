package views

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// typed is a key or a field as a person types it: 7 may be a number or a string, "7" is a string,
// and so is seven.
type typed string

// maxTyped bounds a typed. JSON may need six times the size of a string.
const maxTyped = 6*value.MaxKey + 2

// readings returns what the text may mean, the more probable first.
func (t typed) readings() []value.Token {
	text := value.Token{Kind: value.String, Bytes: []byte(t)}
	encoded, err := jsonvalue.Literal(nil, text.Bytes)
	if err != nil {
		return []value.Token{text}
	}
	r := value.NewReader(encoded)
	parsed, _ := r.Next() // it was just encoded
	return []value.Token{parsed, text}
}

// part is one field, or the key, in the entries of an order that begin alike.
type part struct {
	v      *state.View
	order  state.Order
	index  script.Index // that has the order, for a result of partOf
	before string       // the owner and the ranks of the earlier fields
	isKey  bool
}

// encode returns a value as this part of an entry, if it can be that.
func (p part) encode(t value.Token) (_ string, ok bool) {
	switch n, isInteger := value.Integer(t.Number); {
	case !p.isKey:
		rank, ok := state.RankField(nil, t)
		return string(rank), ok
	case t.Kind == value.Number && isInteger:
		return string(state.IntegerKey(nil, n)), true
	}
	ok = t.Kind == value.String && len(t.Bytes) <= value.MaxKey
	return string(state.StringKey(nil, t.Bytes)), ok
}

// encodings returns the readings of a text that this part can be. The first byte of each is its
// type.
func (p part) encodings(text typed) (all []string, _ error) {
	for _, t := range text.readings() {
		if encoded, ok := p.encode(t); ok {
			all = append(all, encoded)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("a key or an indexed field has at most %d bytes", value.MaxKey)
	}
	return all, nil
}

func (p part) place(rest string) int {
	rank, _ := p.v.Place(p.order, p.before+rest)
	return rank
}

// ranksOf returns the ranks of the entries whose part begins with some bytes.
func (p part) ranksOf(start string) ranks {
	if start == "" {
		return ranks{p.place(""), p.place(state.BehindRank)}
	}
	end := []byte(start)
	for end[len(end)-1] == 0xff { // the first byte, a type, is less
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	return ranks{p.place(start), p.place(string(end))}
}

// ranksAt returns the ranks of the entries whose part is exactly a result of encode.
func (p part) ranksAt(encoded string) ranks {
	if p.isKey {
		return ranks{p.place(encoded), p.place(encoded + "\x00")}
	}
	return p.ranksOf(encoded)
}

func (r ranks) isEmpty() bool { return r.lo >= r.hi }

// exactly returns the encoding of the first reading of a text that an entry has, or else of the
// first of all.
func (p part) exactly(text typed) (string, error) {
	all, err := p.encodings(text)
	if err != nil {
		return "", err
	}
	for _, encoded := range all {
		if !p.ranksAt(encoded).isEmpty() {
			return encoded, nil
		}
	}
	return all[0], nil
}

// between returns the ranks of the entries within two bounds, inclusive. An empty one is none.
func (p part) between(from, to typed) (ranks, error) {
	lower, err := p.bound(from)
	if err != nil {
		return lower, err
	}
	upper, err := p.bound(to)
	return ranks{lower.lo, upper.hi}, err
}

// bound returns the ranks at the first reading of a text whose type an entry has. A bound of
// another type would select all entries or none.
func (p part) bound(text typed) (ranks, error) {
	every := p.ranksOf("")
	if text == "" || every.isEmpty() {
		return every, nil
	}
	all, err := p.encodings(text)
	if err != nil {
		return every, err
	}
	for _, encoded := range all {
		if !p.ranksOf(encoded[:1]).isEmpty() {
			return p.ranksAt(encoded), nil
		}
	}
	return every, fmt.Errorf("no row has a value of the type of the bound %.64s there", text)
}

// searched returns what a search of the keys finds: the stored key of an integer, if a row has it,
// and the beginning of the stored keys of strings.
func (p part) searched(text typed) (integer, start string) {
	start = stringPrefix(string(text))
	parsed := text.readings()[0]
	switch encoded, ok := p.encode(parsed); {
	case !ok || text == "":
	case parsed.Kind == value.Number && !p.ranksAt(encoded).isEmpty():
		integer = encoded
	case parsed.Kind == value.String && p.ranksOf(start).isEmpty():
		start = encoded
	}
	return integer, start
}
