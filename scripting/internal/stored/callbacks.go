package stored

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// CallbackOf returns the call of the command that gets the answer.
func CallbackOf(c *script.OutsideCall) []byte {
	r := value.NewReader([]byte(c.Arguments))
	more, _ := r.Next() // the interpreter has encoded an array
	dst := value.AppendString(value.AppendArray(nil, 2+more.Len), c.Command)
	fields := 1
	if c.Answer != nil {
		fields++
	}
	if !c.Request.IsZero() {
		fields++
	}
	if c.IsTimeout {
		fields++
	}
	dst = value.AppendMap(dst, fields)
	if c.Answer != nil {
		dst = value.AppendString(value.AppendString(dst, "body"), *c.Answer)
	}
	if !c.Request.IsZero() {
		dst = appendHeaders(value.AppendString(dst, "headers"), c.AnswerHeaders)
	}
	dst = value.AppendNumber(value.AppendString(dst, "status"), float64(c.Status))
	if c.IsTimeout {
		dst = value.AppendBool(value.AppendString(dst, "timeout"), true)
	}
	return append(dst, c.Arguments[r.Pos():]...)
}

// appendHeaders appends headers as a map.
func appendHeaders(dst []byte, lines script.HeaderLines) []byte {
	var fields []byte
	n := 0
	for name, text := range lines.All() {
		fields, n = value.AppendString(value.AppendString(fields, name), text), n+1
	}
	if n == 0 { // the encoding of an empty table
		return value.AppendArray(dst, 0)
	}
	return append(value.AppendMap(dst, n), fields...)
}
