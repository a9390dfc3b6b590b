package behaviour_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// withHeaders returns a script whose route has options, and answers with the header name.
func withHeaders(name, options string, language uint32) (*scripting.Machine, error) {
	return scripting.New(scripting.Source{Name: "r.lua", Text: fmt.Appendf(nil,
		`return { name = "a", version = 1, routes = { ["PUT /"] = { headers = { %q }, %s
		   run = function(r) return { body = r.headers[%[1]q] } end } } }`, name, options)},
		scripting.Config{Language: language})
}

func TestRouteGetsDigestsInPlaceOfCredentials(t *testing.T) {
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("hidden")))
	for _, c := range []struct{ name, options, sent, want string }{
		{"authorization", "", "Bearer  hidden", "Bearer " + sum},
		{"authorization", "", "hidden", sum},
		{"authorization", "", "", ""},
		{"x-authorization", "", "Token hidden", "Token " + sum},
		{"authorization", "digest = { Authorization = false },", "Bearer hidden", "Bearer hidden"},
		{"cookie", "", "a=hidden", "a=hidden"},
		{"cookie", "digest = { cookie = true },", "a=hidden;hidden", "a=" + sum + "; " + sum},
		{"x-key", `digest = { ["x-key"] = true },`, "hidden", sum},
	} {
		machine, err := withHeaders(c.name, c.options, 9)
		if err != nil {
			t.Fatal(err)
		}
		m := &routed{TB: t, Machine: machine, ms: 1e12}
		table, _ := reserved.DecodeRoutes(outcomeOfRoute(m.Query(reserved.EncodeRoutes())))
		match, _, _ := table.Match("PUT", "/")
		entry := match.Encode(reserved.RouteRequest{Header: func(name string) string {
			return map[string]string{c.name: c.sent}[name]
		}})
		r, err := reserved.DecodeResponse(outcomeOfRoute(m.submit(entry)))
		if err != nil || string(r.Body) != c.want ||
			bytes.Contains(entry, []byte("hidden")) != strings.Contains(c.want, "hidden") {
			t.Errorf("%+v: got %q and %v from the entry %q", c, r.Body, err, entry)
		}
	}
}

func TestCookieWithoutANameIsDigestedWhole(t *testing.T) {
	spec, _ := reserved.NewDigestRouteSpec("PUT /", "", []string{"cookie"},
		map[string]bool{"cookie": true})
	table, _ := reserved.NewRouteTable([]*reserved.RouteSpec{spec})
	match, _, _ := table.Match("PUT", "/")
	for _, c := range []struct{ before, secret string }{
		{"", "hidden=="}, {"a=b; ", "hidden="}, {"", `"hidden=="`}, {"sid=", "hidden=="},
		{strings.Repeat("a=b; ", 179), "hidden; a=b"},
	} {
		entry := match.Encode(reserved.RouteRequest{Header: func(name string) string {
			return map[string]string{"cookie": c.before + c.secret}[name]
		}})
		sum := fmt.Appendf(nil, "%x", sha256.Sum256([]byte(c.secret)))
		if bytes.Contains(entry, []byte("hidden")) || !bytes.Contains(entry, sum) {
			t.Errorf("%s: the entry has it in clear, or lacks its digest", c.secret)
		}
	}
}

func TestDigestsOfCookiesAreBoundedAndChangeTheTable(t *testing.T) {
	var hashes []string
	for _, is := range []bool{false, true} {
		spec, _ := reserved.NewDigestRouteSpec("PUT /", "", []string{"cookie"},
			map[string]bool{"cookie": is})
		table, _ := reserved.NewRouteTable([]*reserved.RouteSpec{spec})
		match, _, _ := table.Match("PUT", "/")
		entry := match.Encode(reserved.RouteRequest{Header: func(string) string {
			return strings.Repeat("a;", 16<<10)
		}})
		hashes = append(hashes, table.Hash())
		if len(entry) > 65<<10 {
			t.Errorf("got an entry of %d bytes", len(entry))
		}
	}
	if hashes[0] == hashes[1] {
		t.Error("a node with the earlier table would pass the cookies themselves")
	}
}

func TestInvalidDigestRefusesTheScript(t *testing.T) {
	for _, c := range []struct {
		name, options string
		language      uint32
		want          string
	}{
		{"cookie", "digest = { cookie = true },", 8, "there are run, webhook and headers"},
		{"cookie", "digests = {},", 9, "there are run, webhook, headers and digest"},
		{"cookie", "digest = true,", 9, "digest must have"},
		{"cookie", `digest = { "cookie" },`, 9, "digest must have"},
		{"cookie", "digest = { cookie = 1 },", 9, "digest must have"},
		{"cookie", "digest = { cookie = true, Cookie = false },", 9, "each once"},
		{"cookie", "digest = { cookies = true },", 9, "not in headers"},
		{"x-signature", "", 9, "never passed"},
	} {
		_, err := withHeaders(c.name, c.options, c.language)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
