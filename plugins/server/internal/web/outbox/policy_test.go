package outbox

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

type parts = scripting.OutsideRequest

func TestNodeSendsOnlyWhatIsAllowed(t *testing.T) {
	got := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- strings.TrimSpace(fmt.Sprint(r.Method, " ", r.RequestURI, " ", r.Header["Version"],
			r.Header["Content-Type"], " ", string(body)))
		w.Header().Set("Location", "http://"+r.Host+"/elsewhere")
		w.Header().Set("Set-Cookie", "secret")
		w.Header().Set("Content-Type", "t/p")
		w.WriteHeader(http.StatusTemporaryRedirect)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "headers")
	if err := os.WriteFile(file, []byte("Version: node\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := NewService(Config{
		URL: server.URL + "/v1/?key=k", HeadersFile: file, Encoding: "form",
		Allow:   []string{"GET /", "GET c/*", "POST c/*/do:it", "PUT c/*/", "PUT */*:run"},
		Headers: []string{"Version", "location"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for request, want := range map[parts]string{
		{Method: "GET"}: "GET /v1/?key=k [node] []",
		{Method: "GET", Path: "c/a%3Ab%3F", Query: "x=1"}: "GET /v1/c/a%3Ab%3F?x=1&key=k [node] []",
		{Method: "POST", Path: "c/1/do%3Ait", Headers: "content-type: a/b\nversion: script\n"}: "" +
			"POST /v1/c/1/do:it?key=k [node] [a/b]",

		{Method: "PUT", Path: "c/1/"}:          "PUT /v1/c/1/?key=k [node] []",
		{Method: "PUT", Path: "m/a%3Ab%3Arun"}: "PUT /v1/m/a%3Ab:run?key=k [node] []",
		{Method: "GET", Path: "/"}:             "GET /v1/?key=k [node] []",

		{Method: "PUT", Path: "c/1"}:                   "allow does not list PUT /c/1",
		{Method: "GET", Path: "c/1/"}:                  "allow does not list GET /c/1/",
		{Method: "PUT", Path: "m/..%3Arun"}:            "allow does not list PUT /m/..%3Arun",
		{Method: "PUT", Path: "m/a%3Astop"}:            "allow does not list PUT /m/a%3Astop",
		{Method: "DELETE", Path: "c/1"}:                "allow does not list DELETE /c/1",
		{Method: "GET", Path: "c"}:                     "allow does not list GET /c",
		{Method: "GET", Path: "c/1/x"}:                 "allow does not list GET /c/1/x",
		{Method: "GET", Path: "c/%2E%2E"}:              "allow does not list GET /c/%2E%2E",
		{Method: "GET", Path: "c/a%252Fb"}:             "allow does not list GET /c/a%252Fb",
		{Method: "GET", Headers: "authorization: x\n"}: "headers does not list authorization",
		{Method: "GET", Query: "a=1;%6Bey=2"}:          "the query sets %6Bey, which the node sets",
	} {
		r := s.Send(t.Context(), Request{Parts: request})
		outcome := r.String()
		if len(got) > 0 {
			outcome = <-got
			if r.Status != 307 || r.Headers != "content-type: t/p\nlocation: REDACTED/elsewhere\n" {
				t.Errorf("%v: got %v with %q, want the redirect with the listed headers", request, r,
					r.Headers)
			}
		}
		if outcome != want {
			t.Errorf("%v: got %q, want %q", request, outcome, want)
		}
	}
}

func TestStarAloneAllowsColonsAndSlashes(t *testing.T) {
	p, err := NewPolicy(Config{Allow: []string{"*", "POST users/*"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for stored, want := range map[string]string{
		"a/b%3Asend": "/a/b:send", "a/7/": "/a/7/", "a%20%3F%2B": "/a%20%3F%2B", "/": "/",
		"users/7%3Adelete": "/users/7%3Adelete", "a//": "", "a/%253A": "",
	} {
		if got, err := p.admit(parts{Method: "POST", Path: stored}); got != want {
			t.Errorf("%s: got %q and %v, want %q", stored, got, err, want)
		}
	}
}

func TestMalformedPolicyIsRefused(t *testing.T) {
	for want, c := range map[string]Config{
		"want GET":         {Allow: []string{"charges"}},
		"segment 2 is":     {Allow: []string{"GET a/../b"}},
		"* alone":          {Allow: []string{"GET a*"}},
		"only the node":    {Headers: []string{"Host"}},
		"small letters":    {Headers: []string{"a b"}},
		"machines: the":    {Machines: []string{"Shop"}},
		"want 1 to 256":    {Parallel: 257},
		"want 300 to 599":  {Final: []int{100}},
		"than 16 segments": {Allow: []string{"GET " + strings.Repeat("/a", 17)}},
	} {
		if _, err := NewPolicy(c, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", c, err, want)
		}
	}
}

func TestOtherMachinesLackAService(t *testing.T) {
	s, err := NewService(Config{URL: "http://a.test", Machines: []string{"billing", "shop-*"}})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"billing": true, "shop-1": true, "": false, "b": false} {
		r := NewRunner(1, name, newWorld(t, 0).machine, map[string]*Service{"a": s})
		if got := r.Status(core.History{})[0].IsConfigured; got != want || r.Policy("a") != nil != want {
			t.Errorf("the machine %q has the service: got %v, want %v", name, got, want)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, c := range []struct {
		status     int
		text, date string
		want       time.Duration
	}{
		{429, "7", "", 7 * time.Second}, {503, at(time.Minute), "", time.Minute},
		{503, at(0), at(-time.Minute), time.Minute}, {503, at(-time.Minute), "", 0},
		{429, "99999999999999999999", "", MaxPause}, {429, at(48 * time.Hour), "", MaxPause},
		{500, "7", "", 7 * time.Second}, {307, "7", "", 7 * time.Second}, {202, "7", "", 0},
		{429, "-1", "", 0}, {429, "soon", "", 0},
	} {
		h := http.Header{"Retry-After": {c.text}, "Date": {c.date}}
		got, pauses := waitsOf(c.status, h, now), c.status == 429 || c.status == 503
		if got.Pause+got.Delay != c.want || pauses && got.Delay > 0 || !pauses && got.Pause > 0 {
			t.Errorf("%+v: got the pause %v and the delay %v", c, got.Pause, got.Delay)
		}
	}
}

func FuzzRetryAfter(f *testing.F) {
	f.Add("120", "Mon, 02 Jan 2006 15:04:05 GMT")
	f.Add("Fri, 31 Dec 9999 23:59:59 GMT", "")
	f.Fuzz(func(t *testing.T, text, date string) {
		h := http.Header{"Retry-After": {text}, "Date": {date}}
		if got := retryAfter(h, time.Unix(0, 0)); got < 0 || got > MaxPause {
			t.Errorf("got %v, want at most %v", got, MaxPause)
		}
	})
}

// FuzzAllowedPath checks that a server which decodes a path, even twice, finds the rule's segments.
func FuzzAllowedPath(f *testing.F) {
	f.Add("GET a/*/b:c", "a/x%20%25/b%3Ac")
	f.Add("GET */*", "%252e%252e/..;")
	f.Add("GET /", "")
	f.Add("GET *:b/", "a%3A%3Ab/")
	f.Fuzz(func(t *testing.T, allow, stored string) {
		r, err := parseRule(allow)
		path, ok := r.match(r.method, stored)
		if err != nil || !ok {
			return
		}
		u, err := url.Parse("http://a.test" + path)
		if err != nil || u.Host != "a.test" || u.RawQuery+u.Fragment != "" {
			t.Fatalf("%q is more than a path: %v", path, err)
		}
		if twice, err := url.PathUnescape(u.Path); err == nil && twice != u.Path {
			t.Errorf("%q can be decoded twice", path)
		}
		got, _ := segmentsOf(strings.TrimPrefix(u.Path, "/"))
		if len(got) != len(r.segments) {
			t.Fatalf("got %q, want the segments of %q", got, allow)
		}
		for i, want := range r.segments {
			verb, isOpen := strings.CutPrefix(want, "*")
			if got[i] == ".." || !strings.HasSuffix(got[i], verb) || !isOpen && got[i] != want {
				t.Errorf("got %q, want the segments of %q", got, allow)
			}
		}
	})
}
