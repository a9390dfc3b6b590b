package luatest

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/jsontext"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// caller is who makes a call. The zero value is anonymous.
type caller struct {
	name   string
	claims string // a JSON object; empty: none

	canonical string // the claims as a value, if they were given
}

// statement returns the statement of a test that sets the caller.
func (c caller) statement() string {
	switch {
	case c.name == "":
		return "t.as_user(nil)"
	case c.canonical == "":
		return fmt.Sprintf("t.as_user(%q)", c.name)
	}
	return fmt.Sprintf("t.as_user(%q, %s)", c.name, show([]byte(c.canonical)))
}

// callerOf reads a name and claims, each of which may be nil. An end user always has claims.
func (s *suite) callerOf(name, claims lua.Value) (c caller, err error) {
	switch {
	case name.IsNil() && claims.IsNil():
		return c, nil
	case name.IsNil():
		return c, errors.New("claims need a user")
	case name.IsString() && access.IsEndUser(name.Text()):
		c.claims = "{}"
	case !name.IsString() || !access.IsName(name.Text()) && !access.IsBuiltIn(name.Text()):
		return c, fmt.Errorf("user must be the name of a user, got %s", s.shown(name))
	}
	c.name = strings.Clone(name.Text())
	if claims.IsNil() {
		return c, nil
	}
	canonical, err := s.values.Encode(claims)
	var text []byte
	if err == nil {
		r := value.NewReader(canonical)
		text, err = jsontext.Append(nil, &r)
	}
	if c.claims = string(text); c.claims == "[]" {
		c.claims = "{}"
	}
	switch {
	case err != nil || c.claims[0] != '{':
		return caller{}, fmt.Errorf("claims: %w",
			cmp.Or(err, fmt.Errorf("want a table with names as keys, got %s", s.shown(claims))))
	case len(c.claims) > access.MaxClaims:
		return caller{}, fmt.Errorf("claims: %d bytes of JSON, at most %d", len(text), access.MaxClaims)
	}
	c.canonical = string(canonical)
	return c, nil
}
