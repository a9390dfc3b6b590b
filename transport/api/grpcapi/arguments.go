package grpcapi

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// memberBytes is the size of a member.
const memberBytes = 80

// encoder builds a call of the machine from the wire format of google.protobuf.Value, with the
// meaning that package jsonvalue gives to the same JSON in its exact form.
// It builds no tree: the call is never
// longer than the message, and beside it only the keys of the tables in progress are kept.
type encoder struct {
	data []byte
	most int        // maximum length of data
	hold *core.Hold // counts the keys
	size int        // message size
}

// member is a key of a table, and its Value.
type member struct {
	key   value.Token
	value []byte
}

// begin appends the head of a call with n arguments.
func (e *encoder) begin(name []byte, n int) error {
	if len(name) > 0 && name[0] == '@' {
		return api.Malformed("%.255s is a reserved call", name)
	}
	e.data = value.AppendArray(e.data, 1+n)
	return e.text(name)
}

// argument appends a Value as argument i, from 1 on.
func (e *encoder) argument(i int, message []byte) error {
	err := e.value(message, 0)
	if reason, ok := err.(invalidError); ok {
		return api.Malformed("argument %d: %s", i, string(reason))
	}
	return err
}

// checkRoom returns an error if n more bytes exceed the limit.
func (e *encoder) checkRoom(n int) error {
	if len(e.data)+n > e.most {
		return fmt.Errorf("%w: the call has more than %d bytes", core.ErrTooLarge, e.most)
	}
	return nil
}

// text appends a string of UTF-8.
func (e *encoder) text(s []byte) error {
	if !utf8.Valid(s) {
		return errNotUTF8
	}
	return e.bytes(s)
}

// bytes appends a string.
func (e *encoder) bytes(s []byte) error {
	err := e.checkRoom(len(s))
	if err == nil {
		e.data = value.AppendString(e.data, s)
	}
	return err
}

// value appends a Value that has depth tables around it.
func (e *encoder) value(message []byte, depth int) error {
	kind, err := kindOf(message)
	if err == nil {
		err = e.checkRoom(1)
	}
	switch {
	case err != nil:
		return err
	case kind.number == nullField:
		e.data = value.AppendNil(e.data)
	case kind.number == boolField:
		e.data = value.AppendBool(e.data, kind.bits != 0)
	case kind.number == numberField:
		return e.number(math.Float64frombits(kind.bits))
	case kind.number == stringField:
		return e.text(kind.bytes)
	case kind.number == listField:
		return e.list(kind.bytes, depth)
	default:
		return e.object(kind.bytes, depth)
	}
	return nil
}

// number appends a number. It refuses what JavaScript would write as an integer of 2^53 or more,
// because the client may have rounded it.
func (e *encoder) number(f float64) error {
	if size := math.Abs(f); size >= value.MaxInteger && size < 1e21 {
		return invalidf("integer %.0f: integers are exact below 2^53 only; send it as text", f)
	}
	e.data = value.AppendNumber(e.data, f)
	return nil
}

func errDeep() error { return invalidf("more than %d tables within each other", value.MaxDepth) }

// list appends a ListValue.
func (e *encoder) list(message []byte, depth int) error {
	if depth >= value.MaxDepth {
		return errDeep()
	}
	n, err := count(message, elementField)
	if err == nil {
		err = e.checkRoom(n)
	}
	if err != nil {
		return err
	}
	e.data = value.AppendArray(e.data, n)
	for element := range repeated(message, elementField) {
		if err := e.value(element, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// object appends a Struct: a table, or what its only key stands for.
func (e *encoder) object(message []byte, depth int) error {
	n, err := count(message, elementField)
	if err != nil {
		return err
	}
	if n == 1 {
		for entry := range repeated(message, elementField) {
			key, content, _ := entryOf(entry) // table reports the error
			switch string(key) {
			case bytesMark, numberMark, mapMark:
				return e.marked(string(key), content, depth)
			}
		}
	}
	return e.table(message, n, depth, namedMember)
}

// marked appends the value of a Struct whose only key is a mark.
func (e *encoder) marked(mark string, message []byte, depth int) error {
	kind, err := kindOf(message)
	switch {
	case err != nil:
		return err
	case mark == mapMark && kind.number == listField:
		n, err := count(kind.bytes, elementField)
		if err != nil {
			return err
		}
		return e.table(kind.bytes, n, depth, e.pairMember)
	case mark == mapMark:
		return invalidf("%s takes a list of [key,value]", mark)
	case mark == numberMark:
		f, ok := specialNumbers[string(kind.bytes)]
		if !ok || kind.number != stringField {
			return invalidf(`%s takes "inf", "-inf" or "nan"`, mark)
		}
		return e.number(f)
	case kind.number != stringField:
		return invalidf("%s takes a string in base64", mark)
	}
	return e.base64(bytes.TrimRight(kind.bytes, "="))
}

var specialNumbers = map[string]float64{"inf": math.Inf(1), "-inf": math.Inf(-1), "nan": math.NaN()}

// base64 appends the string that a text without padding stands for.
func (e *encoder) base64(text []byte) error {
	n := base64.RawStdEncoding.DecodedLen(len(text))
	defer e.hold.Set(e.hold.Bytes())
	if err := e.hold.Take(n, e.size); err != nil {
		return err
	}
	data, err := base64.RawStdEncoding.AppendDecode(nil, text)
	if err != nil {
		return invalidf("invalid base64")
	}
	return e.bytes(data)
}

// table appends a table whose members read finds in the n elements of a message.
func (e *encoder) table(message []byte, n, depth int, read func([]byte) (member, error)) error {
	if depth >= value.MaxDepth {
		return errDeep()
	}
	if n == 0 {
		e.data = value.AppendMap(e.data, 0)
		return nil
	}
	defer e.hold.Set(e.hold.Bytes())
	err := e.checkRoom(2 * n)
	if err == nil {
		err = e.hold.Take(n*memberBytes, e.size)
	}
	if err != nil {
		return err
	}
	members := slices.Grow(make([]member, 0, 4), n) // on the stack if they are few
	for element := range repeated(message, elementField) {
		m, err := read(element)
		if err != nil {
			return err
		}
		members = append(members, m)
	}
	slices.SortFunc(members, func(a, b member) int { return value.Compare(a.key, b.key) })
	for i := 1; i < len(members); i++ {
		if value.Compare(members[i-1].key, members[i].key) == 0 {
			return invalidf("a key that comes twice")
		}
	}
	return e.members(slices.DeleteFunc(members, func(m member) bool {
		if m.key.Kind == value.String {
			return false
		}
		kind, err := kindOf(m.value)
		return err == nil && kind.number == nullField
	}), depth)
}

// members appends a table whose keys ascend: as an array if they are 1..n.
func (e *encoder) members(all []member, depth int) error {
	isArray := true
	for i, m := range all {
		isArray = isArray && m.key.Kind == value.Number && m.key.Number == float64(i+1)
	}
	if isArray {
		e.data = value.AppendArray(e.data, len(all))
	} else {
		e.data = value.AppendMap(e.data, len(all))
	}
	for _, m := range all {
		switch {
		case isArray:
		case m.key.Kind == value.Number:
			e.data = value.AppendNumber(e.data, m.key.Number)
		default:
			e.data = value.AppendString(e.data, m.key.Bytes)
		}
		if err := e.value(m.value, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// namedMember reads an entry of a Struct.
func namedMember(entry []byte) (member, error) {
	key, content, err := entryOf(entry)
	if bytes.HasPrefix(key, []byte("@@")) {
		key = key[1:]
	}
	switch {
	case err != nil:
	case len(key) > value.MaxKey:
		err = invalidf("a key of %d bytes, at most %d", len(key), value.MaxKey)
	case !utf8.Valid(key):
		err = errNotUTF8
	}
	return member{value.Token{Kind: value.String, Bytes: key}, content}, err
}

// pairMember reads a Value that is a list of a key and a value.
func (e *encoder) pairMember(message []byte) (m member, err error) {
	kind, err := kindOf(message)
	if err != nil {
		return m, err
	}
	if n, err := count(kind.bytes, elementField); err != nil || n != 2 || kind.number != listField {
		return m, invalidf("%s takes a list of [key,value]", mapMark)
	}
	pair := slices.AppendSeq(make([][]byte, 0, 2), repeated(kind.bytes, elementField))
	key := encoder{most: 2 * value.MaxKey, hold: e.hold, size: e.size}
	err = key.value(pair[0], value.MaxDepth) // a key is no table
	if err == nil {
		err = e.hold.Take(cap(key.data), e.size)
	}
	_, isInvalid := err.(invalidError)
	if isInvalid && err != errDeep() || errors.Is(err, core.ErrBusy) {
		return m, err
	}
	r := value.NewReader(key.data)
	if m.key, _ = r.Next(); err != nil || value.CheckKey(m.key) != nil {
		return m, invalidf("a key that is neither an integer nor a string of at most %d bytes",
			value.MaxKey)
	}
	m.value = pair[1]
	return m, nil
}
