package script

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of a call.
const (
	MaxCall      = 4 << 20 // bytes of a command or query
	MaxLargeCall = 6 << 20 // with lua.Rules.LargeValues
	MaxArguments = 64
)

// Call is a request whose arguments are not decoded yet.
type Call struct {
	R         value.Reader
	Name      []byte
	Arguments int
}

// CheckCall returns why a request cannot be opened, or nil.
func CheckCall(data []byte) error {
	_, err := OpenCall(data)
	return err
}

// OpenCall decodes the name and the number of arguments of a request. Its errors are messages for
// the client.
func OpenCall(data []byte) (Call, error) { return OpenCallOf(data, MaxArguments) }

// Open is OpenCall with the limit of bytes that the script's version of the language has.
func (s *Script) Open(data []byte) (c Call, err error) {
	err = s.OpenInto(&c, data)
	return c, err
}

// OpenInto is Open without copies of the Call, which take longer than decoding it.
func (s *Script) OpenInto(c *Call, data []byte) error {
	if len(data) > MaxCall && !s.Rules.LargeValues {
		*c = Call{}
		return longCall(len(data), MaxCall)
	}
	return c.open(data, MaxArguments)
}

func longCall(size, most int) error {
	return fmt.Errorf("a call of %d bytes, at most %d are allowed", size, most)
}

// OpenCallOf is OpenCall with another limit of arguments.
func OpenCallOf(data []byte, maxArguments int) (c Call, err error) {
	err = c.open(data, maxArguments)
	return c, err
}

func (c *Call) open(data []byte, maxArguments int) error {
	*c = (Call{})
	if len(data) > MaxLargeCall {
		return longCall(len(data), MaxLargeCall)
	}
	c.R = value.NewReader(data)
	n, ok := c.R.Array()
	if !ok {
		if head, err := c.R.Next(); err == nil && head.Kind == value.Array {
			n = head.Len
		}
	}
	if n == 0 {
		return errors.New("a call is an array of a name and arguments")
	}
	name, ok := c.R.Text()
	if !ok {
		token, err := c.R.Next()
		name = token.Bytes
		if err != nil || token.Kind != value.String {
			return errors.New("a call begins with a name")
		}
	}
	c.Name, c.Arguments = name, n-1
	if c.Arguments > maxArguments {
		return fmt.Errorf("%d arguments, at most %d are allowed", c.Arguments, maxArguments)
	}
	return nil
}
