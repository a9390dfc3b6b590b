package reserved_test

import (
	"bytes"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// tableOf returns the table of those patterns that are valid and fit together.
func tableOf(patterns []string) *reserved.RouteTable {
	table, _ := reserved.NewRouteTable(nil)
	for _, pattern := range patterns {
		if r, err := reserved.NewRouteSpec(pattern, "", nil); err == nil {
			if more, err := reserved.NewRouteTable(append(slices.Clone(table.All()), r)); err == nil {
				table = more
			}
		}
	}
	return table
}

// twin is Match by regular expressions. It returns the pattern, or else the allowed methods.
func twin(table *reserved.RouteTable, method, path string) (pattern, allow string) {
	plain, err := url.PathUnescape(path)
	if err != nil || strings.Contains(plain+"/", "/./") || strings.Contains(plain+"/", "/../") {
		return "", ""
	}
	plain, _ = url.PathUnescape(strings.NewReplacer("%2F", "%00", "%2f", "%00").Replace(path))
	best, allowed := "", []string(nil)
	for _, r := range table.All() {
		has, rest, _ := strings.Cut(r.Pattern, " ")
		expression, rank := "", ""
		for _, s := range strings.Split(rest, "/")[1:] {
			switch {
			case strings.HasSuffix(s, "...}"):
				expression, rank = expression+"/.*", rank+"3"
			case strings.HasSuffix(s, "}"):
				expression, rank = expression+"/[^/]+", rank+"2"
			default:
				expression, rank = expression+"/"+regexp.QuoteMeta(s), rank+"1"
			}
		}
		if !regexp.MustCompile("(?s)^" + expression + "$").MatchString(plain) {
			continue
		}
		allowed = append(allowed, has)
		if has == "GET" {
			allowed, rank = append(allowed, "HEAD"), rank+"0" // behind HEAD
		}
		if (has == method || has+method == "GETHEAD") && (best == "" || rank < best) {
			pattern, best = r.Pattern, rank
		}
	}
	slices.Sort(allowed)
	if pattern != "" {
		return pattern, ""
	}
	return "", strings.Join(slices.Compact(allowed), ", ")
}

// checkMatch compares Match with twin, and reports whether a route has matched.
func checkMatch(t *testing.T, patterns []string, method, path string) bool {
	table, err := reserved.DecodeRoutes(tableOf(patterns).Encoded(), nil)
	if err != nil || table.Hash() != tableOf(patterns).Hash() {
		t.Fatalf("%q: the table is not decoded as it was: %v", patterns, err)
	}
	got := ""
	m, allow, ok := table.Match(method, path)
	if ok {
		got = m.Pattern
		data := m.Encode(reserved.RouteRequest{Header: strings.ToUpper})
		if _, err := value.ToAny(data); err != nil || !reserved.IsRoute(data) {
			t.Fatalf("%s %s is encoded as %q: %v", method, path, data, err)
		}
	}
	if want, wantAllow := twin(table, method, path); got != want || allow != wantAllow {
		t.Fatalf("%q: %s %s: got %q and %q, want %q and %q", patterns, method, path, got, allow, want,
			wantAllow)
	}
	return ok
}

func TestMatchAgreesWithRegularExpressions(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	draw := func(segments ...string) (method, path string) {
		for range 1 + rng.IntN(3) {
			path += "/" + segments[rng.IntN(len(segments))]
		}
		return []string{"GET", "HEAD", "POST"}[rng.IntN(3)], path
	}
	matched := 0
	for range 1500 {
		patterns := make([]string, 12)
		for i := range patterns {
			method, path := draw("a", "b", "", "{x}", "{y}", "{z...}")
			patterns[i] = method + " " + path
		}
		method, path := draw("a", "a", "b", "b", "%61", "c", "", "a%2Fb", "..", "%2e%2F", "%")
		if checkMatch(t, patterns, method, path) {
			matched++
		}
	}
	if matched < 300 {
		t.Errorf("only %d requests have matched", matched)
	}
}

func FuzzMatch(f *testing.F) {
	f.Add("GET /a/{b}\nHEAD /{a}/{b...}\nPOST /", "HEAD", "/a/%62")
	f.Fuzz(func(t *testing.T, patterns, method, path string) {
		checkMatch(t, strings.Split(patterns[:min(len(patterns), 1000)], "\n"), method, path)
	})
}

// FuzzDecode gives any bytes to the readers of answers and calls.
func FuzzDecode(f *testing.F) {
	f.Add(tableOf([]string{"GET /a/{b}", "PUT /"}).Encoded())
	f.Add([]byte("\x93\xcc\xc8\x92\xa1a\xa1b\xa1c"))
	f.Add([]byte("\xdd\x00\x00\x00\x01\xc6\x00\x00\x00\x06@route"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if table, err := reserved.DecodeRoutes(data, nil); err == nil {
			again, err := reserved.DecodeRoutes(table.Encoded(), nil)
			if err != nil || !bytes.Equal(again.Encoded(), table.Encoded()) {
				t.Errorf("the table changes when it is encoded: %v", err)
			}
		}
		r, err := reserved.DecodeResponse(data, nil)
		if err == nil && (r.Status < 200 || r.Status > 599) {
			t.Errorf("got the status %d", r.Status)
		}
	})
}
