package value

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/tidelock-raft/tidelock/core/msgpack"
)

// Check returns an error unless src is exactly one value within the limits, in canonical form.
// Errors wrap ErrInvalid.
func Check(src []byte) error { return CheckWithin(src, MaxSize) }

// CheckWithin is Check with another limit than MaxSize.
func CheckWithin(src []byte, maxSize int) error {
	if len(src) > maxSize {
		return fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrInvalid, len(src), maxSize)
	}
	if IsString(src) || skipUsual(src, 0, 0) == len(src) {
		return nil
	}
	return check(src)
}

// check is Check without the fast paths.
func check(src []byte) error {
	c := checker{r: NewReader(src), src: src}
	if err := c.value(0); err != nil {
		return err
	}
	if c.r.More() {
		return fmt.Errorf("%w: bytes behind the value", ErrInvalid)
	}
	return nil
}

// IsString reports whether src is exactly one string of less than 65536 bytes, in canonical form.
// It is faster than Check, because it reads only the head.
func IsString(src []byte) bool {
	switch n := len(src); {
	case n == 0 || n > MaxSize:
		return false
	case src[0] == msgpack.CodeStr8 && n > 1:
		return int(src[1]) == n-2 && n-2 >= 1<<5
	case src[0] == msgpack.CodeStr8+1 && n > 2:
		return int(binary.BigEndian.Uint16(src[1:])) == n-3 && n-3 >= 1<<8
	default:
		return int(src[0]) == msgpack.CodeFixStr+n-1 && n <= 1<<5
	}
}

type checker struct {
	r     Reader
	src   []byte
	again [9]byte // scratch space to re-encode a head
}

func (c *checker) value(depth int) error {
	t, err := c.token()
	switch {
	case err != nil:
		return err
	case t.Kind != Array && t.Kind != Map:
		return nil
	case depth >= MaxDepth:
		return errDeep()
	case t.Kind == Array:
		for range t.Len {
			if err := c.value(depth + 1); err != nil {
				return err
			}
		}
		return nil
	}
	return c.pairs(t.Len, depth)
}

// pairs reads the pairs of a map: keys ascend and are not 1..n. A value may be nil, because scripts
// store json.null so.
func (c *checker) pairs(n, depth int) error {
	var last Token
	sequence := n > 0
	for i := range n {
		key, err := c.token()
		if err != nil {
			return err
		}
		if err := CheckKey(key); err != nil {
			return err
		}
		if i > 0 && Compare(last, key) >= 0 {
			return fmt.Errorf("%w: keys out of order", ErrInvalid)
		}
		sequence = sequence && key.Kind == Number && key.Number == float64(i+1)
		last = key
		if err := c.value(depth + 1); err != nil {
			return err
		}
	}
	if sequence {
		return fmt.Errorf("%w: an array written as a map", ErrInvalid)
	}
	return nil
}

// token reads a token, which must have its shortest form.
func (c *checker) token() (Token, error) {
	start := c.r.pos
	t, err := c.r.Next()
	if err != nil {
		return t, err
	}
	head := c.src[start : c.r.pos-len(t.Bytes)]
	if !bytes.Equal(head, appendHead(c.again[:0], t)) {
		return t, fmt.Errorf("%w: %x is not the canonical form", ErrInvalid, head)
	}
	return t, nil
}

// Canonical reads the next token if it is a boolean, a number or a string in canonical form and
// within the limits, and returns its bytes; otherwise it reads nothing.
func (r *Reader) Canonical() (b []byte, ok bool) {
	from := r.pos
	if text, short := r.Text(); short {
		tag := r.src[from]
		ok = tag < msgpack.CodeNil || tag == msgpack.CodeStr8 && len(text) >= 1<<5
	} else {
		c := checker{r: *r, src: r.src}
		t, err := c.token()
		ok = err == nil && t.Kind != Nil && t.Kind <= String && c.r.pos-from <= MaxSize
		r.pos = c.r.pos
	}
	if !ok {
		r.pos = from
		return nil, false
	}
	return r.src[from:r.pos:r.pos], true
}

// appendHead appends the canonical form of t without the bytes of a string.
func appendHead(dst []byte, t Token) []byte {
	switch t.Kind {
	case Nil:
		return AppendNil(dst)
	case Bool:
		return AppendBool(dst, t.Bool)
	case Number:
		return AppendNumber(dst, t.Number)
	case Array:
		return AppendArray(dst, t.Len)
	case Map:
		return AppendMap(dst, t.Len)
	}
	return msgpack.AppendStringHead(dst, len(t.Bytes))
}

// CheckKey returns an error unless t can be the key of a map: an integer of at most 53 bits or a
// string of at most MaxKey bytes. Errors wrap ErrInvalid.
func CheckKey(t Token) error {
	switch t.Kind {
	case Number:
		if _, ok := Integer(t.Number); ok {
			return nil
		}
		return fmt.Errorf("%w: key %v is no integer of 53 bits", ErrInvalid, t.Number)
	case String:
		if len(t.Bytes) <= MaxKey {
			return nil
		}
		return fmt.Errorf("%w: key of %d bytes, at most %d", ErrInvalid, len(t.Bytes), MaxKey)
	}
	return fmt.Errorf("%w: a %v is no key", ErrInvalid, t.Kind)
}

// Compare orders keys: integers by size, before strings by their bytes.
func Compare(a, b Token) int {
	switch {
	case a.Kind == Number && b.Kind == Number:
		return int(max(-1, min(1, a.Number-b.Number)))
	case a.Kind == Number:
		return -1
	case b.Kind == Number:
		return 1
	}
	return bytes.Compare(a.Bytes, b.Bytes)
}

func errDeep() error {
	return fmt.Errorf("%w: tables nest deeper than %d", ErrInvalid, MaxDepth)
}
