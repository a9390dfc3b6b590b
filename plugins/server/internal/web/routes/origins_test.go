package routes

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

const (
	listedPage = "https://app.example.com"
	otherPage  = "https://other.example.org"
)

// newSite returns a stub whose routes for /cookie and /token read credentials.
func newSite(t *testing.T, origins ...string) *stub {
	s := newStub(t, Config{Origins: origins, Rate: Rate{Host: -1}})
	s.patterns = append(s.patterns, "POST /cookie", "POST /token")
	s.headers = map[string][]string{"POST /cookie": {"cookie"}, "POST /token": {"authorization"}}
	return s
}

func (s *stub) preflight(page, path, headers string) http.Header {
	s.t.Helper()
	return s.want(204, "OPTIONS "+path, nil, "Origin", page, "Access-Control-Request-Method", "POST",
		"Access-Control-Request-Headers", headers)
}

func TestCredentialsNeedANamedOriginAndARouteThatReadsThem(t *testing.T) {
	s := newSite(t, "*", listedPage+":443")
	s.response = []string{"access-control-allow-credentials", "true"}
	for _, page := range []string{listedPage, otherPage, "null"} {
		for _, path := range []string{"/a", "/cookie", "/token"} {
			want := page == listedPage && path != "/a"
			for _, h := range []http.Header{
				s.preflight(page, path, "content-type"),
				s.want(204, "POST "+path, nil, "Origin", page),
				s.want(413, "POST "+path, strings.NewReader(strings.Repeat("x", 65<<10)), "Origin", page),
			} {
				got := strings.Join(h.Values(allowCredentials), ",") == "true"
				if got != want || h.Get("Access-Control-Allow-Origin") != page {
					t.Errorf("%s from %s: got %v, want credentials: %t", path, page, h, want)
				}
			}
		}
	}
}

func TestStarAllowsNoWriteWithTheVisitorsCredentials(t *testing.T) {
	s := newSite(t, "*", listedPage)
	for _, c := range []struct {
		status            int
		path, name, value string
	}{
		{403, "/cookie", "Cookie", "sid=1"}, {403, "/token", "Authorization", "Basic YTpi"},
		{204, "/token", "Authorization", "Bearer x"}, {204, "/cookie", "Authorization", "Basic YTpi"},
		{204, "/a", "Cookie", "sid=1"},
	} {
		s.want(c.status, "POST "+c.path, nil, "Origin", otherPage, c.name, c.value)
		s.want(204, "POST "+c.path, nil, "Origin", listedPage, c.name, c.value)
		s.want(204, "POST "+c.path, nil, c.name, c.value)
	}
}

func TestPreflightAllowsAuthorizationOnlyWhereItIsRead(t *testing.T) {
	s := newSite(t, listedPage)
	for path, want := range map[string]string{
		"/a":     "content-type, x-mine, traceparent, x-requested-with",
		"/token": "content-type, authorization, x-mine, traceparent, x-requested-with",
	} {
		h := s.preflight(listedPage, path, "Authorization,content-type, traceparent,,*,x-requested-with")
		if got := h.Get("Access-Control-Allow-Headers"); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestHeadersAreExposedByNameWithCredentials(t *testing.T) {
	s := newSite(t, listedPage)
	s.response = []string{"x-total", "3", "set-cookie", "sid=1"}
	for path, want := range map[string]string{
		"/a": "*", "/cookie": "Cache-Control, Date, X-Content-Type-Options, X-Total",
	} {
		h := s.want(204, "POST "+path, nil, "Origin", listedPage)
		if got := h.Get("Access-Control-Expose-Headers"); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

// The proxies send these versions and headers for a request to http://shop.test:8080. See
// proxy_set_header in ngx_http_proxy_module, Debian's proxy_params, and Caddy's reverse_proxy.
const (
	viaNginx  = "HTTP/1.0\nHost: node1:8200\n"
	viaParams = "HTTP/1.0\nHost: shop.test\nX-Forwarded-For: 192.0.2.7\nX-Forwarded-Proto: http\n"
	viaCaddy  = "HTTP/1.1\nHost: shop.test:8080\nX-Forwarded-For: 192.0.2.7\n" +
		"X-Forwarded-Host: shop.test:8080\n"
	viaLoopback = "HTTP/1.1\nHost: 127.0.0.1:8200\n"
	viaRenaming = "HTTP/1.1\nHost: node1:8200\nX-Forwarded-Host: shop.test:8080, inner\n"
	direct      = "HTTP/1.1\nHost: shop.test\nConnection: keep-alive\n"

	// nginx speaks HTTP/1.1 if it is told to, and from version 1.29.7 on without Connection: close.
	viaUpstream = "HTTP/1.1\nHost: routes\nConnection: close\n"
	viaNewNginx = "HTTP/1.1\nHost: node1.example.com:8200\n"
	viaHostOnly = "HTTP/1.1\nHost: shop.test\n"
)

// exchangeText sends a request that is given as text.
func (s *stub) exchangeText(text string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, must(http.ReadRequest(bufio.NewReader(strings.NewReader(text+"\n\n")))))
	return w
}

func TestOwnFormIsRecognizedBehindProxies(t *testing.T) {
	const own, foreign = "Origin: http://shop.test:8080", "Origin: http://other.test:8080"
	const marked = "\nCookie: sid=1; " + siteCookie + "=1"
	s := newSite(t)
	for request, want := range map[string]int{
		viaParams + own: 204, viaCaddy + own: 204, viaRenaming + own: 204,
		viaParams + foreign: 403, viaCaddy + foreign: 403, viaRenaming + foreign: 403,
		viaNginx + own + marked: 204, viaLoopback + own + marked: 204, viaNginx + own: 403,
		viaCaddy + "Origin: null" + marked: 204, viaCaddy + "Origin: null": 403,
		viaUpstream + own + marked: 204, viaNewNginx + own + marked: 204, viaHostOnly + own: 204,
		viaUpstream + foreign: 403, viaNewNginx + foreign: 403, viaHostOnly + foreign: 403,

		viaCaddy + "Origin: http://shop.test:9000" + marked:     403,
		viaParams + "X-Forwarded-Port: 80\n" + own:              403,
		viaParams + "X-Forwarded-Port: 8080\n" + own:            204,
		viaParams + "Origin: http://sub.shop.test" + marked:     403,
		viaNginx + "Sec-Fetch-Site: same-site\n" + own + marked: 403,
		viaNginx + "Sec-Fetch-Site: same-origin\n" + own:        204,
		direct + own + marked:                                   403,
	} {
		if got := s.exchangeText("POST /cookie " + request); got.Code != want {
			t.Errorf("%q: got %d %s, want %d", request, got.Code, got.Body, want)
		}
	}
}

func TestOnlyPagesThatNeedTheCookieGetIt(t *testing.T) {
	const page, html = "Accept: text/html,*/*", "content-type text/html"
	s := newSite(t)
	for _, c := range []struct {
		request, response string
		want              bool
	}{
		{viaNginx + page, html, true}, {viaCaddy + page, html + " referrer-policy no-referrer", true},
		{viaUpstream + page, html, true}, {viaNewNginx + page, html, true},
		{viaCaddy + page, html, false}, {viaParams + page, html, false}, {direct + page, html, false},
		{viaNginx + page, "content-type image/png", false}, {viaLoopback + "Accept: */*", html, false},
		{viaNginx + page + "\nSec-Fetch-Site: none", html, false},
		{viaNginx + page + "\nCookie: " + siteCookie + "=1", html, false},
	} {
		s.response = strings.Fields(c.response)
		got := s.exchangeText("GET /a " + c.request).Header().Get("Set-Cookie")
		if strings.HasSuffix(got, "SameSite=Strict") != c.want {
			t.Errorf("%q with %q: got the cookie %q", c.request, c.response, got)
		}
	}
}
