package outbox

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting"
)

// maxParallel is the limit of Config.Parallel.
const maxParallel = 256

// Policy decides what a node sends to a service, and when. All machines of the node share it. It is
// safe for concurrent use.
type Policy struct {
	rules     []rule
	allowsAll bool
	headers   []string // in lower case
	machines  access.Machines
	final     []int
	fixed     url.Values // the query of the service's URL
	gate      gate

	timeout   time.Duration // of an attempt
	keepsKeys time.Duration // Config.KeepsKeys
	stated    atomic.Int64  // the last Response.KeepsKeys; zero: none
}

// rule is an element of Config.Allow.
type rule struct {
	method   string
	segments []string // * matches any, and *:verb any that ends in :verb
	hasSlash bool     // at the end
}

// ownHeaders are those that only the node sets, because they address, frame or identify a request.
var ownHeaders = []string{
	"connection", "content-length", "expect", "host", "idempotency-key", "keep-alive",
	"proxy-authorization", "proxy-connection", "raft-key-age", "raft-key-since", "te", "trailer",
	"transfer-encoding", "upgrade", "webhook-id", "webhook-signature", "webhook-timestamp",
}

// NewPolicy checks those fields of a configuration that limit requests. now is a monotonic clock.
func NewPolicy(c Config, now func() time.Duration) (*Policy, error) {
	p := &Policy{machines: c.Machines, final: c.Final, gate: gate{limit: c.Parallel, now: now}}
	p.timeout, p.keepsKeys = c.Timeout, c.KeepsKeys
	if u, err := url.Parse(c.URL); err == nil {
		p.fixed = u.Query()
	}
	for _, text := range c.Allow {
		if text == "*" {
			p.allowsAll = true
			continue
		}
		r, err := parseRule(text)
		if err != nil {
			return nil, fmt.Errorf("allow: %.80q: %w", text, err)
		}
		p.rules = append(p.rules, r)
	}
	for _, name := range c.Headers {
		name = strings.ToLower(name)
		if err := scripting.CheckHeader(name, ""); err != nil && name != "*" {
			return nil, fmt.Errorf("headers: %w", err)
		}
		p.headers = append(p.headers, name)
		if slices.Contains(ownHeaders, name) {
			return nil, fmt.Errorf("headers: only the node may set %s", name)
		}
	}
	if err := c.Machines.Check(); err != nil {
		return nil, fmt.Errorf("machines: %w", err)
	}
	if c.Parallel < 0 || c.Parallel > maxParallel {
		return nil, fmt.Errorf("parallel is %d, want 1 to %d", c.Parallel, maxParallel)
	}
	var err error
	if p.gate.pace, err = newPace(c.Rate); err != nil {
		return nil, err
	} else if c.Rate != 0 { // machines then take turns
		p.gate.limit = cmp.Or(c.Parallel, Parallel)
	}
	for _, status := range c.Final {
		if status < 300 || status > 599 {
			return nil, fmt.Errorf("final has the status %d, want 300 to 599", status)
		}
	}
	if err := checkKeepsKeys(c.KeepsKeys); err != nil {
		return nil, err
	}
	return p, nil
}

// parseRule parses a method and a path. The path / stands for the URL itself.
func parseRule(text string) (rule, error) {
	words := strings.Fields(text)
	if len(words) != 2 || !scripting.IsRequestMethod(words[0]) {
		return rule{}, errors.New("want GET, HEAD, POST, PUT, PATCH or DELETE and a path, as in " +
			"GET charges/*")
	}
	r := rule{method: words[0]}
	r.segments, r.hasSlash = segmentsOf(strings.TrimPrefix(words[1], "/"))
	if len(r.segments) > scripting.MaxSegments {
		return r, fmt.Errorf("the path has more than %d segments", scripting.MaxSegments)
	}
	for i, segment := range r.segments {
		if err := scripting.CheckSegment(segment); err != nil {
			return r, fmt.Errorf("segment %d %w", i+1, err)
		}
		if segment != "*" && strings.ContainsAny(strings.TrimPrefix(segment, "*:"), "*?#") {
			return r, fmt.Errorf("segment %d must be * alone or *:verb, or have none of * ? #", i+1)
		}
	}
	return r, nil
}

// segmentsOf splits a path, and reports whether it ends in a slash.
func segmentsOf(path string) (segments []string, hasSlash bool) {
	if path, hasSlash = strings.CutSuffix(path, "/"); path == "" {
		return nil, hasSlash
	}
	return strings.Split(path, "/"), hasSlash
}

// match returns the path to send if the rule allows a request. Only what the rule spells keeps
// characters such as the colon, by which some servers select a method.
func (r rule) match(method, stored string) (path string, ok bool) {
	escaped, hasSlash := segmentsOf(stored)
	if method != r.method || len(escaped) != len(r.segments) ||
		hasSlash != r.hasSlash && len(escaped) > 0 {
		return "", false
	}
	for i, want := range r.segments {
		got, err := url.PathUnescape(escaped[i])
		verb, isOpen := strings.CutPrefix(want, "*")
		name, hasVerb := strings.CutSuffix(got, verb)
		switch {
		case err != nil || scripting.CheckSegment(got) != nil:
			return "", false
		case isOpen && hasVerb && scripting.CheckSegment(name) == nil:
			path += "/" + strings.ReplaceAll(url.QueryEscape(name), "+", "%20") + url.PathEscape(verb)
		case want == got:
			path += "/" + url.PathEscape(got)
		default:
			return "", false
		}
	}
	if hasSlash {
		path += "/"
	}
	return path, true
}

// Serves reports whether a machine may use the service.
func (p *Policy) Serves(machine string) bool { return p.machines.Has(machine) }

// Machines returns Config.Machines.
func (p *Policy) Machines() access.Machines { return p.machines }

// IsFinal reports whether the script gets a response with a status.
func (p *Policy) IsFinal(status int) bool {
	return scripting.IsFinalStatus(status) || slices.Contains(p.final, status)
}

// lists reports whether a script may set and read a header.
func (p *Policy) lists(name string) bool {
	return name == "content-type" || name == "accept" || slices.Contains(p.headers, name) ||
		slices.Contains(p.headers, "*") && !slices.Contains(ownHeaders, name)
}

// admit returns what follows the path of the service's URL, or why the node may not send a request.
// The error has only what the script has stored, as it enters the log.
func (p *Policy) admit(r scripting.OutsideRequest) (path string, _ error) {
	if r.IsZero() {
		return "", nil
	}
	for name := range r.Headers.All() {
		if !p.lists(name) {
			return "", fmt.Errorf("headers does not list %.64s", name)
		}
	}
	for field := range strings.SplitSeq(strings.ReplaceAll(r.Query, ";", "&"), "&") {
		name, _, _ := strings.Cut(field, "=")
		if plain, _ := url.QueryUnescape(name); p.fixed.Has(plain) {
			return "", fmt.Errorf("the query sets %.64s, which the node sets", name)
		}
	}
	for _, rule := range p.rules {
		if path, ok := rule.match(r.Method, r.Path); ok {
			return path, nil
		}
	}
	if p.allowsAll {
		segments, hasSlash := segmentsOf(r.Path)
		all := rule{r.Method, slices.Repeat([]string{"*"}, len(segments)), hasSlash}
		if path, ok := all.match(r.Method, r.Path); ok {
			return strings.ReplaceAll(path, "%3A", ":"), nil // every verb is allowed
		}
	}
	return "", fmt.Errorf("allow does not list %.8s /%.128s", r.Method,
		strings.TrimPrefix(r.Path, "/"))
}
