package script

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// The limits of a request to an outside service.
const (
	MaxSegments      = 16
	MaxHeaders       = 16
	MaxAnswerHeaders = 8 << 10 // bytes of the headers of an answer that a script gets
)

// OutsideRequest is what service:request stores besides the body. It is zero for service:call.
type OutsideRequest struct {
	Method  string
	Path    string // segments, escaped by AppendSegment and joined by slashes; it may end in one
	Query   string // encoded, without a question mark
	Headers HeaderLines
}

// IsZero reports whether the call was made by service:call.
func (r OutsideRequest) IsZero() bool { return r.Method == "" }

// String returns the method, the path and the query, as in GET charges?limit=3.
func (r OutsideRequest) String() string {
	return strings.TrimSuffix(r.Method+" "+r.Path+"?"+r.Query, "?")
}

// Size returns the bytes that count towards MaxOutsideCall.
func (r OutsideRequest) Size() int {
	return len(r.Method) + len(r.Path) + len(r.Query) + len(r.Headers)
}

// HeaderLines has a line "name: value\n" for each header. The names are in lower case and sorted.
type HeaderLines string

// JoinHeaders returns the lines of headers whose names are in lower case.
func JoinHeaders(headers map[string]string) HeaderLines {
	lines := make([]string, 0, len(headers))
	for name, text := range headers {
		lines = append(lines, name+": "+text+"\n")
	}
	slices.SortFunc(lines, func(a, b string) int {
		return strings.Compare(a[:strings.IndexByte(a, ':')], b[:strings.IndexByte(b, ':')])
	})
	return HeaderLines(strings.Join(lines, ""))
}

// All returns the names and the values.
func (h HeaderLines) All() iter.Seq2[string, string] {
	return func(yield func(name, text string) bool) {
		for line := range strings.Lines(string(h)) {
			if name, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); !yield(name, text) {
				return
			}
		}
	}
}

// CheckHeader returns an error unless a header has a name in lower case, and a value of one line.
func CheckHeader(name, text string) error {
	switch {
	case name == "" || len(name) > 64 || strings.Trim(name, lowerCase+digits+"-_") != "":
		return fmt.Errorf("the name %q must be 1 to 64 small letters, digits, - or _", Clip(name, 64))
	case hasControl(text):
		return fmt.Errorf("the value of %s has a control character", name)
	}
	return nil
}

const (
	lowerCase = "abcdefghijklmnopqrstuvwxyz"
	digits    = "0123456789"
)

// IsMethod reports whether a request may have a method.
func IsMethod(method string) bool { return slices.Contains(Methods, method) }

// Methods has the methods that IsMethod accepts.
var Methods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"}

// CheckSegment returns an error if a server could take a segment of a path for anything but one
// name. Some servers ignore what follows a semicolon, and some decode a path twice.
func CheckSegment(segment string) error {
	name, _, _ := strings.Cut(segment, ";")
	switch {
	case name == "" || name == "." || name == "..":
		return errors.New("is ., .. or empty")
	case strings.ContainsAny(segment, `/\`) || hasControl(segment):
		return errors.New("has a slash, a backslash or a control character")
	}
	for i := 0; i+2 < len(segment); i++ {
		if segment[i] == '%' && isHex(segment[i+1]) && isHex(segment[i+2]) {
			return errors.New("has an escape such as %2f; pass the character itself")
		}
	}
	return nil
}

// AppendSegment appends a segment, with all but the unreserved characters of RFC 3986 escaped.
func AppendSegment(dst []byte, segment string) []byte {
	const hex = "0123456789ABCDEF"
	for _, b := range []byte(segment) {
		if isUnreserved(b) {
			dst = append(dst, b)
		} else {
			dst = append(dst, '%', hex[b>>4], hex[b&15])
		}
	}
	return dst
}

// IsQuery reports whether a text has only the characters that RFC 3986 allows in a query.
func IsQuery(text string) bool {
	for i, b := range []byte(text) {
		isEscape := b == '%' && i+2 < len(text) && isHex(text[i+1]) && isHex(text[i+2])
		if !isUnreserved(b) && !isEscape && strings.IndexByte("=&+,:/@!$'()*;?", b) < 0 {
			return false
		}
	}
	return true
}

func isUnreserved(b byte) bool {
	return 'a' <= b|0x20 && b|0x20 <= 'z' || '0' <= b && b <= '9' ||
		b == '-' || b == '.' || b == '_' || b == '~'
}

func isHex(b byte) bool { return '0' <= b && b <= '9' || 'a' <= b|0x20 && b|0x20 <= 'f' }

func hasControl(text string) bool {
	return slices.ContainsFunc(Raw(text), func(b byte) bool { return b < ' ' || b == 0x7f })
}
