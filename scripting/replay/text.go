package replay

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// maxText is the number of bytes to which the text of a value is cut.
const maxText = 200

// missing stands for a field or a row that does not exist. nil is a field that is null.
type missing struct{}

// decode returns an encoded value as value.ToAny does, or missing.
func decode[T string | []byte](val T) any {
	if len(val) == 0 {
		return missing{}
	}
	v, err := value.ToAny([]byte(val))
	if err != nil { // a client has sent it, and the call has failed
		return string(val)
	}
	return v
}

// jsonOf returns a result of decode for encoding/json.
func jsonOf(v any) any {
	if v == (missing{}) {
		return nil
	}
	return value.ToJSON(v)
}

// show formats a result of decode as Lua. Strings are quoted, so the text is one line.
func show(v any) string {
	if v == nil {
		return "nil"
	}
	return cut(string(appendValue(nil, v)))
}

func cut(text string) string {
	if len(text) <= maxText {
		return text
	}
	return strings.ToValidUTF8(text[:maxText], "") + "..."
}

func appendValue(dst []byte, v any) []byte {
	switch x := v.(type) {
	case missing:
		return append(dst, "nil"...)
	case nil:
		return append(dst, "json.null"...)
	case string:
		return strconv.AppendQuote(dst, x[:min(len(x), maxText+1)])
	case float64:
		return append(dst, lua.FormatNumber(x)...)
	}
	fields, ok := fieldsOf(v)
	if !ok {
		return fmt.Append(dst, v)
	}
	_, isList := v.([]any)
	dst = append(dst, '{')
	for i, k := range keysOf(fields) {
		if len(dst) > maxText {
			break
		}
		if i > 0 {
			dst = append(dst, ", "...)
		}
		if !isList {
			dst = append(append(dst, strings.TrimPrefix(selector(k), ".")...), " = "...)
		}
		dst = appendValue(dst, fields[k])
	}
	return append(dst, '}')
}

// selector formats a key as it follows a table in Lua.
func selector(key any) string {
	if name, ok := key.(string); ok && script.IsName(name) && !strings.Contains(name, "-") {
		return "." + name
	}
	return "[" + show(key) + "]"
}

// fieldsOf returns the fields of a table, whose keys are strings and int64.
func fieldsOf(v any) (_ map[any]any, ok bool) {
	fields := map[any]any{}
	switch x := v.(type) {
	case []any:
		for i, item := range x {
			fields[int64(i+1)] = item
		}
	case map[string]any:
		for k, item := range x {
			fields[k] = item
		}
	case map[any]any:
		return x, true
	default:
		return nil, false
	}
	return fields, true
}

// keysOf returns the keys of some tables in order: integers, then strings.
func keysOf(tables ...map[any]any) (keys []any) {
	for _, t := range tables {
		keys = slices.AppendSeq(keys, maps.Keys(t))
	}
	slices.SortFunc(keys, func(a, b any) int {
		x, isText := a.(string)
		y, isOtherText := b.(string)
		switch {
		case isText && isOtherText:
			return strings.Compare(x, y)
		case isText:
			return 1
		case isOtherText:
			return -1
		}
		return cmp.Compare(a.(int64), b.(int64))
	})
	return slices.Compact(keys)
}

// showCall formats a function with its arguments.
func showCall(function string, arguments []any) string {
	return function + "(" + strings.Join(showArguments(arguments), ", ") + ")"
}

func showArguments(arguments []any) []string {
	texts := make([]string, 0, min(len(arguments), maxArguments+1))
	for _, v := range arguments[:min(len(arguments), maxArguments)] {
		texts = append(texts, show(v))
	}
	if len(arguments) > maxArguments {
		texts = append(texts, fmt.Sprintf("and %d more", len(arguments)-maxArguments))
	}
	return texts
}

// maxArguments is the number of arguments that showCall prints.
const maxArguments = 16

// argumentsOf decodes the arguments of a call, up to the first that is not valid.
func argumentsOf(c script.Call, data []byte) []any {
	all, _ := decode(append(value.AppendArray(nil, c.Arguments), data[c.R.Pos():]...)).([]any)
	return all
}

// timerCall returns the function and the arguments of a timer.
func timerCall(t effects.Timer) (function string, arguments []any) {
	c, _ := script.OpenCall(t.Call) // timer.at has encoded it
	return string(c.Name), argumentsOf(c, t.Call)
}

// showTimer formats a timer as seen from an entry.
func showTimer(t effects.Timer, e *core.Entry) string {
	return showCall(timerCall(t)) + " " + showTime(t.ID.Due, e)
}

// showTime formats a time in milliseconds as seen from an entry.
func showTime(ms int64, e *core.Entry) string {
	const most = 100 * 365 * 24 * 3600 * 1000 // a time.Duration holds it
	switch left := ms - e.Time/1e6; {
	case left > most || left < -most:
		return fmt.Sprint("at ", ms)
	case left < 0:
		return fmt.Sprint(time.Duration(-left)*time.Millisecond, " ago")
	default:
		return fmt.Sprint("in ", time.Duration(left)*time.Millisecond)
	}
}

func showExpiry(ms int64, e *core.Entry) string {
	if ms == 0 {
		return "never"
	}
	return showTime(ms, e)
}

// requestOf returns an outside call without its id and its times, as a table.
func requestOf(c *script.OutsideCall) map[string]any {
	fields := map[string]any{"body": bodyOf(c)}
	if !c.Request.IsZero() {
		fields["request"], fields["headers"] = c.Request.String(), string(c.Request.Headers)
	}
	if c.Command != "" {
		fields["then"], fields["arguments"] = c.Command, decode(c.Arguments)
	}
	if c.Deadline != 0 {
		fields["within"] = c.Deadline - c.Time
	}
	return fields
}

// bodyOf returns the body of an outside call, decoded if it is JSON.
func bodyOf(c *script.OutsideCall) (body any) {
	if d := json.NewDecoder(strings.NewReader(c.Body)); d.Decode(&body) == nil && !d.More() {
		return body
	}
	return c.Body
}

func showRequest(c *script.OutsideCall) string {
	text := c.Service
	if !c.Request.IsZero() {
		text += " " + cut(c.Request.String())
	}
	if c.Body != "" {
		text += " " + show(bodyOf(c))
	}
	text += " as " + c.ID
	if c.Command != "" {
		arguments, _ := decode(c.Arguments).([]any)
		shown := showArguments(slices.Insert(arguments, 0, any(missing{})))
		shown[0] = "answer"
		text += ", then " + c.Command + "(" + strings.Join(shown, ", ") + ")"
	}
	return text
}

// showResponse formats the result of a route.
func showResponse(result []byte) string {
	r, err := reserved.DecodeResponse(result, nil)
	switch {
	case err != nil:
		return "returns " + show(decode(result))
	case r.IsRepeated:
		return "does not run, as this delivery was applied before"
	case len(r.Body) == 0:
		return fmt.Sprint("responds with ", r.Status)
	}
	return fmt.Sprint("responds with ", r.Status, " ", show(string(r.Body)))
}

// showChange formats what has happened to a row.
func showChange(c journal.Change, e *core.Entry) string {
	before, after := decode(c.Before.Value), decode(c.After.Value)
	var parts []string
	switch {
	case c.After.Value == "" && c.Before.Value == "":
		return "stays missing"
	case c.After.Value == "":
		return "deleted; was " + show(before)
	case c.Before.Value == "":
		parts = append(parts, "created as "+show(after))
	case c.Before.Value != c.After.Value:
		for _, d := range diff("", before, after, exactly) {
			shown := d.difference("")
			parts = append(parts, strings.TrimLeft(d.path+" "+shown.Was+" -> "+shown.Now, ". "))
		}
	}
	if c.Before.Expires != c.After.Expires {
		parts = append(parts, "expires "+showExpiry(c.After.Expires, e))
	}
	return cmp.Or(list(parts), "unchanged")
}

// maxListed is the number of items that list prints.
const maxListed = 8

// list joins some texts, and counts those that it leaves out.
func list(texts []string) string {
	if n := len(texts) - maxListed; n > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxListed], ", "), n)
	}
	return strings.Join(texts, ", ")
}
