package reserved

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Routes is the query @routes(). It answers [pattern, webhook, headers] for each route, and as a
// fourth element the headers that are passed as digests, if there are any.
const Routes = "@routes"

// The limits of a table of routes.
const (
	MaxRoutes       = 256
	maxPattern      = 256 // bytes
	maxRouteHeaders = 16
	maxHeaderName   = 64 // bytes
)

// methods has the methods of routes. The first queryMethods are queries. HEAD precedes GET, which
// answers in its place.
var methods = []string{"HEAD", "GET", "OPTIONS", "POST", "PUT", "PATCH", "DELETE"}

const queryMethods = 3

// segmentKind is the kind of a segment of a pattern. A lower one takes precedence.
type segmentKind uint8

const (
	literal   segmentKind = iota
	parameter             // {name}
	remainder             // {name...}
)

// segment is a part of a pattern between slashes.
type segment struct {
	kind segmentKind
	text string // the literal, or the name
}

// RouteSpec is the declaration of a route. NewRouteSpec makes it, and nothing modifies it.
type RouteSpec struct {
	Pattern string   // such as "GET /go/{name}"
	Webhook string   // the webhook whose signature the node checks; empty: none
	Headers []string // those that the script gets besides content-type; lower case, ascending

	method   int // in methods
	segments []segment
	shape    string
	digested []string // those of Headers that the script gets as digests
}

// NewRouteSpec checks the declaration of a route in version 8 of the language. Errors are messages
// for the author of the script.
func NewRouteSpec(pattern, webhook string, headers []string) (*RouteSpec, error) {
	return newRouteSpec(pattern, webhook, headers, func(name string) bool {
		return isAuthorization(name) || isSignature(name)
	})
}

func newRouteSpec(
	pattern, webhook string, headers []string, isWithheld func(name string) bool,
) (*RouteSpec, error) {
	r := &RouteSpec{Pattern: pattern, Webhook: webhook}
	if err := r.parse(); err != nil {
		return nil, err
	}
	if webhook != "" && r.IsQuery() {
		return nil, fmt.Errorf("%s is a query, and cannot receive a webhook", methods[r.method])
	}
	if len(headers) > maxRouteHeaders {
		return nil, fmt.Errorf("%d headers, at most %d are allowed", len(headers), maxRouteHeaders)
	}
	for _, name := range headers {
		if !IsHeaderName(name) {
			return nil, fmt.Errorf("%.64q is not the name of a header", name)
		}
		name = strings.ToLower(name)
		if isWithheld(name) {
			return nil, fmt.Errorf("the header %s is never passed, because requests are in the log", name)
		}
		if name != contentType {
			r.Headers = append(r.Headers, name)
		}
	}
	slices.Sort(r.Headers)
	r.Headers = slices.Compact(r.Headers)
	return r, nil
}

// IsQuery reports whether the method is GET, HEAD or OPTIONS.
func (r *RouteSpec) IsQuery() bool { return r.method < queryMethods }

// TakesKeys reports whether a node applies a request with the header Idempotency-Key once. A
// webhook has the ids of its deliveries instead, and a route that lists the header handles it.
func (r *RouteSpec) TakesKeys() bool {
	return !r.IsQuery() && r.Webhook == "" && !slices.Contains(r.Headers, "idempotency-key")
}

// MaxBody returns the size in bytes of the largest body that a node accepts for the route.
func (r *RouteSpec) MaxBody() int {
	if r.Webhook != "" {
		return 1 << 20
	}
	return 64 << 10
}

// Shape returns the pattern without the names of its parameters.
func (r *RouteSpec) Shape() string { return r.shape }

// IsHeaderName reports whether name is a token of HTTP with at most 64 bytes.
func IsHeaderName(name string) bool {
	return name != "" && len(name) <= maxHeaderName && consistsOf(name, "!#$%&'*+-.^_`|~")
}

// consistsOf reports whether s has only letters and digits of ASCII, and bytes of others.
func consistsOf(s, others string) bool {
	for _, c := range []byte(s) {
		isLetter := 'a' <= c|0x20 && c|0x20 <= 'z'
		if !isLetter && (c < '0' || c > '9') && strings.IndexByte(others, c) < 0 {
			return false
		}
	}
	return true
}

// parse reads Pattern.
func (r *RouteSpec) parse() error {
	if len(r.Pattern) > maxPattern {
		return fmt.Errorf("a pattern of %d bytes, at most %d are allowed", len(r.Pattern), maxPattern)
	}
	method, path, ok := strings.Cut(r.Pattern, " /")
	if r.method = slices.Index(methods, method); !ok || r.method < 0 {
		return errors.New("a pattern is GET, HEAD, OPTIONS, POST, PUT, PATCH or DELETE, a blank and " +
			"a path, as in \"GET /items/{id}\"")
	}
	r.shape = method + " "
	parts := strings.Split(path, "/")
	for i, part := range parts {
		s, err := parseSegment(part, i == len(parts)-1)
		if err != nil {
			return err
		}
		isSame := func(o segment) bool { return o.kind != literal && o.text == s.text }
		if s.kind != literal && slices.ContainsFunc(r.segments, isSame) {
			return fmt.Errorf("two parameters have the name %s", s.text)
		}
		r.segments = append(r.segments, s)
		r.shape += "/" + [...]string{literal: part, parameter: "{}", remainder: "{...}"}[s.kind]
	}
	return nil
}

func parseSegment(part string, isLast bool) (segment, error) {
	if len(part) < 2 || part[0] != '{' || part[len(part)-1] != '}' {
		switch {
		case part == "" && !isLast || part == "." || part == "..":
			return segment{}, errors.New("a path must not have //, /./ or /../")
		case !consistsOf(part, "-._~!$&'()+,;=@:") || strings.HasPrefix(part, ":"):
			return segment{}, fmt.Errorf("the segment %q must be {name}, {name...}, or letters, digits "+
				"and -._~!$&'()+,;=@: without a colon in front", part)
		}
		return segment{literal, part}, nil
	}
	name, isRest := strings.CutSuffix(part[1:len(part)-1], "...")
	switch {
	case name == "" || !consistsOf(name, "_"):
		return segment{}, fmt.Errorf("the name in %q must be letters, digits or _", part)
	case !isRest:
		return segment{parameter, name}, nil
	case !isLast:
		return segment{}, fmt.Errorf("%s must be the last segment", part)
	}
	return segment{remainder, name}, nil
}

// RouteTable has the routes of a script. It is not modified, so it is safe for concurrent use.
type RouteTable struct {
	routes  []*RouteSpec // by precedence
	encoded []byte
	hash    string
}

// NewRouteTable returns a table, or an error if two routes have the same shape.
func NewRouteTable(routes []*RouteSpec) (*RouteTable, error) {
	if len(routes) > MaxRoutes {
		return nil, fmt.Errorf("%d routes, at most %d are allowed", len(routes), MaxRoutes)
	}
	byKind := func(a, b segment) int { return cmp.Compare(a.kind, b.kind) }
	t := &RouteTable{routes: slices.Clone(routes), encoded: value.AppendArray(nil, len(routes))}
	slices.SortFunc(t.routes, func(a, b *RouteSpec) int {
		return cmp.Or(slices.CompareFunc(a.segments, b.segments, byKind), a.method-b.method,
			strings.Compare(a.shape, b.shape), strings.Compare(a.Pattern, b.Pattern))
	})
	for i, r := range t.routes {
		if i > 0 && t.routes[i-1].shape == r.shape {
			return nil, fmt.Errorf("%q and %q match the same requests", t.routes[i-1].Pattern, r.Pattern)
		}
		t.encoded = r.appendTo(t.encoded)
	}
	sum := sha256.Sum256(t.encoded)
	t.hash = string(sum[:8])
	return t, nil
}

// appendTo appends the route as an element of the answer to the query Routes.
func (r *RouteSpec) appendTo(dst []byte) []byte {
	lists := [][]string{r.Headers}
	if len(r.digested) > 0 {
		lists = append(lists, r.digested)
	}
	dst = value.AppendString(value.AppendArray(dst, 2+len(lists)), r.Pattern)
	dst = value.AppendString(dst, r.Webhook)
	for _, names := range lists {
		dst = value.AppendArray(dst, len(names))
		for _, name := range names {
			dst = value.AppendString(dst, name)
		}
	}
	return dst
}

// EncodeRoutes makes the query Routes.
func EncodeRoutes() []byte { return value.AppendString(value.AppendArray(nil, 1), Routes) }

// DecodeRoutes reads the outcome of the query Routes. A machine that lacks the query has no routes.
func DecodeRoutes(result []byte, err error) (*RouteTable, error) {
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == "unknown_query" {
		return NewRouteTable(nil)
	}
	if err != nil {
		return nil, err
	}
	var routes []*RouteSpec
	r := fields{Reader: value.NewReader(result)}
	for n := r.next(value.Array).Len; n > 0 && !r.isWrong; n-- {
		route, err := r.route()
		if err != nil {
			return nil, fmt.Errorf("%w: a route: %w", value.ErrInvalid, err)
		}
		routes = append(routes, route)
	}
	if r.isWrong || r.More() {
		return nil, fmt.Errorf("%w: the machine has not answered with routes", value.ErrInvalid)
	}
	return NewRouteTable(routes)
}

// All returns the routes by precedence. They are read-only.
func (t *RouteTable) All() []*RouteSpec { return t.routes }

// Encoded returns the answer to the query Routes. It is read-only.
func (t *RouteTable) Encoded() []byte { return t.encoded }

// Hash returns 8 bytes that identify the table.
func (t *RouteTable) Hash() string { return t.hash }

// Webhooks returns the webhooks of the routes in ascending order, each once.
func (t *RouteTable) Webhooks() (names []string) {
	for _, r := range t.routes {
		if r.Webhook != "" {
			names = append(names, r.Webhook)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// RouteMatch is a route with a method and a path that it matches.
type RouteMatch struct {
	*RouteSpec
	table        *RouteTable
	method, path string
	parts        []string // the segments of path, unescaped
}

// Match finds the route for a method and an escaped path. At the first segment in which two
// matching patterns differ, a literal precedes {name}, which precedes {name...}. GET also matches
// HEAD. Without a route, allow lists the methods that have one for the path.
func (t *RouteTable) Match(method, path string) (m RouteMatch, allow string, ok bool) {
	parts, ok := splitPath(path)
	if !ok {
		return m, "", false
	}
	var others []string
	for _, r := range t.routes {
		if !r.matches(parts) {
			continue
		}
		has := methods[r.method]
		if has == method || has == "GET" && method == "HEAD" {
			return RouteMatch{r, t, method, path, parts}, "", true
		}
		others = append(others, has)
		if has == "GET" {
			others = append(others, "HEAD")
		}
	}
	slices.Sort(others)
	return m, strings.Join(slices.Compact(others), ", "), false
}

// splitPath returns the unescaped segments of a path. It refuses . and .., also between escaped
// slashes, so that no parameter leads out of a directory.
func splitPath(path string) (parts []string, ok bool) {
	if path, ok = strings.CutPrefix(path, "/"); !ok {
		return nil, false
	}
	parts = strings.Split(path, "/")
	for i, part := range parts {
		var err error
		if parts[i], err = url.PathUnescape(part); err != nil {
			return nil, false
		}
		for name := range strings.SplitSeq(parts[i], "/") {
			if name == "." || name == ".." {
				return nil, false
			}
		}
	}
	return parts, true
}

func (r *RouteSpec) matches(parts []string) bool {
	for i, s := range r.segments {
		switch {
		case i == len(parts):
			return false
		case s.kind == remainder:
			return true
		case s.kind == literal && parts[i] != s.text, s.kind == parameter && parts[i] == "":
			return false
		}
	}
	return len(parts) == len(r.segments)
}

// fields reads tokens of known kinds, and remembers whether one was wrong.
type fields struct {
	value.Reader
	isWrong bool
}

func (f *fields) next(kind value.Kind) value.Token {
	t, err := f.Next()
	if f.isWrong = f.isWrong || err != nil || t.Kind != kind; f.isWrong {
		return value.Token{}
	}
	return t
}

func (f *fields) text() string { return string(f.next(value.String).Bytes) }

// route reads what RouteSpec.appendTo has written.
func (f *fields) route() (*RouteSpec, error) {
	hasDigests := f.next(value.Array).Len > 3
	pattern, webhook, headers, digest := f.text(), f.text(), f.names(), map[string]bool{}
	for _, name := range headers {
		digest[name] = false
	}
	if hasDigests {
		for _, name := range f.names() {
			digest[name] = true
		}
	}
	return NewDigestRouteSpec(pattern, webhook, headers, digest)
}

func (f *fields) names() (list []string) {
	for range min(f.next(value.Array).Len, maxRouteHeaders+1) {
		list = append(list, f.text())
	}
	return list
}
