package rowfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// memberPrefix begins the name of a column for a field of the value. A Reader joins such columns to
// the field Value.
const memberPrefix = Value + "."

// columnOf returns the column that a cell of the header names.
func columnOf(name string) column {
	c := column{name: name}
	for _, suffix := range []string{jsonSuffix, textSuffix, timeSuffix} {
		if n := len(name) - len(suffix); n >= 0 && strings.EqualFold(name[n:], suffix) {
			c = column{name: name[:n], suffix: suffix}
		}
	}
	c.isMember = strings.HasPrefix(c.name, memberPrefix)
	return c
}

// findMembers lists the columns for the fields of the value, in the order of their encoding.
func (r *Reader) findMembers() {
	for i := range r.columns {
		if r.columns[i].isMember {
			r.members = append(r.members, &r.columns[i])
		}
	}
	slices.SortFunc(r.members, func(a, b *column) int { return strings.Compare(a.name, b.name) })
}

// joinMembers adds the field Value to a row whose cells have been read, unless it has one.
func (r *Reader) joinMembers() error {
	hasValue := slices.ContainsFunc(r.row.Fields, func(f Field) bool { return f.Name == Value })
	n := 0
	for _, c := range r.members {
		text, isText := TextOf(c.field)
		switch isEmptyText := isText && len(text) == 0; {
		case c.field == nil:
		case !hasValue:
			n++
		case !isEmptyText:
			return fmt.Errorf("the row has both value and %.64s; leave one of them empty", c.name)
		}
	}
	if n == 0 {
		return nil
	}
	from := len(r.buf)
	r.buf = value.AppendMap(r.buf, n)
	for _, c := range r.members {
		if c.field != nil {
			r.buf = append(value.AppendString(r.buf, c.name[len(memberPrefix):]), c.field...)
		}
	}
	r.row.Fields = append(r.row.Fields, Field{Name: Value, Value: r.buf[from:]})
	return nil
}

// AppendMilliseconds appends the number for a time with a zone, or for milliseconds since 1970.
func AppendMilliseconds(dst []byte, text string) ([]byte, error) {
	text = strings.TrimSpace(text)
	if ms, err := strconv.ParseInt(text, 10, 54); err == nil {
		return value.AppendNumber(dst, float64(ms)), nil
	}
	spelled := strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
		if t, err := time.Parse("2006-01-02T15:04:05"+zone, spelled); err == nil {
			return value.AppendNumber(dst, float64(t.UnixMilli())), nil
		}
	}
	return dst, fmt.Errorf("%.40q is neither a time with a zone, such as 2030-01-31T12:00:00Z, nor "+
		"milliseconds since 1970", text)
}
