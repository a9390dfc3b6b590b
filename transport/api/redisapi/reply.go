package redisapi

import (
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// Encoded results.
const (
	encodedOK  = "\xa2OK"
	encodedNil = "\xc0"
)

// scoreDigits is the precision with which Redis 7.0 writes scores.
const scoreDigits = 17

func (c *conn) ok() error {
	c.w.status("OK")
	return nil
}

// answer writes the result of a function as a reply of its own.
func (c *conn) answer(f *function, result core.Result) {
	c.w.begin(!f.IsQuery)
	c.reply(f, result)
	c.w.end()
}

// reply writes the result of a function.
func (c *conn) reply(f *function, result core.Result) {
	switch {
	case result.Failure != nil:
		c.w.error(errorText(c.recheck(f, session.Escape(result).Failure))) // it may be from a batch
	case string(result.Value) == encodedOK && !f.IsQuery && (!f.isRedis || f.Name == "put"):
		c.w.status("OK")
	case f.Name == "get" && string(result.Value) != encodedNil: // clients expect a string
		c.bulkOf(result.Value)
	default:
		if len(result.Value) > presizeFrom && !c.w.fits(replyBytes(result.Value)) {
			return
		}
		v := converter{c, value.NewReader(result.Value), f.isRedis}
		v.convert()
	}
}

// presizeFrom is the length of a result from which the buffer for its reply is allocated at once.
const presizeFrom = 1 << 20

// replyBytes estimates the length of the reply for a value. It is exact for strings.
func replyBytes(encoded []byte) (n int) {
	var digits [20]byte
	for r := value.NewReader(encoded); r.More(); {
		t, err := r.Next()
		if err != nil { // convert reports it
			break
		}
		n += len("$\r\n") + len(strconv.AppendInt(digits[:0], int64(len(t.Bytes)), 10))
		switch t.Kind {
		case value.String:
			n += len(t.Bytes) + len("\r\n")
		case value.Array, value.Map:
			n += len(strconv.AppendInt(digits[:0], int64(t.Len), 10))
		}
	}
	return n
}

// bulkOf writes textOf a value.
func (c *conn) bulkOf(encoded []byte) {
	r := value.NewReader(encoded)
	if t, _ := r.Next(); t.Kind == value.String {
		c.w.bulk(t.Bytes)
	} else if size := jsonvalue.Size(encoded); c.w.fits(2*size + headBytes) {
		spare := c.w.buf[cap(c.w.buf)-size : cap(c.w.buf)-size]
		text, _ := jsonvalue.Append(spare, encoded) // values of the machine are valid
		c.w.bulk(text)
	}
}

// converter writes a value of the machine as a reply.
type converter struct {
	*conn
	r        value.Reader
	hasKinds bool // see scripting/machines/redis/reply.lua
}

func (v *converter) convert() {
	t, err := v.r.Next()
	switch {
	case err != nil:
		v.w.error("ERR " + err.Error())
	case t.Kind == value.Nil:
		v.w.null()
	case t.Kind == value.Bool:
		v.w.boolean(t.Bool)
	case t.Kind == value.String:
		v.w.bulk(t.Bytes)
	case t.Kind == value.Number:
		if n, ok := value.Integer(t.Number); ok {
			v.w.integer(n)
		} else {
			v.w.double(t.Number, -1)
		}
	case t.Kind == value.Array:
		v.w.array(t.Len)
		v.convertAll(t.Len)
	case !v.hasKinds || t.Len != 1 || !v.convertKind():
		v.w.pairs(t.Len)
		v.convertAll(2 * t.Len)
	}
}

func (v *converter) convertAll(n int) {
	for range n {
		v.convert()
	}
}

// convertKind converts the only field of a table if it names a kind of reply.
func (v *converter) convertKind() bool {
	start := v.r
	name, _ := v.r.Text()
	t, _ := v.r.Next() // convert reports the error
	is := func(kind string, of value.Kind) bool { return t.Kind == of && string(name) == kind }
	switch {
	case is("ok", value.String):
		v.w.status(string(t.Bytes))
	case is("err", value.String):
		v.w.error(string(t.Bytes))
	case is("double", value.Number):
		v.w.double(t.Number, scoreDigits)
	case is("integer", value.String):
		n, _ := strconv.ParseInt(string(t.Bytes), 10, 64)
		v.w.integer(n)
	case is("no_array", value.Bool):
		v.w.nullArray()
	case is("subscribers", value.String):
		v.writeReceivers(string(t.Bytes))
	case is("set", value.Array):
		v.w.set(t.Len)
		v.convertAll(t.Len)
	case is("pairs", value.Array) && v.w.isRESP3, is("keyed", value.Array) && !v.w.isRESP3:
		v.w.array(t.Len)
		v.convertAll(t.Len)
	case is("pairs", value.Array), is("map", value.Array), is("keyed", value.Array):
		v.w.pairs(t.Len)
		for range t.Len {
			v.r.Array()
			v.convertAll(2)
		}
	default:
		v.r = start
		return false
	}
	return true
}
