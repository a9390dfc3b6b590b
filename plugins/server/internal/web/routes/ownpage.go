package routes

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// A browser sends Sec-Fetch-Site only to https and to its own host. Over plain http the port has to
// compare Origin with the address that the browser has called, which a proxy may have changed:
//
//	Caddy, and most ingresses      Host is unchanged
//	Apache                         Host is the node's; X-Forwarded-Host has the address
//	nginx with Host $host          Host lacks the port
//	nginx with only proxy_pass     Host is the node's; no header has the address
//
// In the last case, and for a page that sends Origin: null, the port relies on siteCookie. A page
// of another site cannot set any of these headers without a preflight.

// siteCookie is sent by a browser only with the requests of pages of the same site.
const siteCookie = "tidelock-same-site"

// isOwnPage reports whether a request without Sec-Fetch-Site comes from a page of the site that it
// was sent to, although Origin differs from Host.
func isOwnPage(r *http.Request) bool {
	page, err := url.Parse(r.Header.Get("Origin"))
	if err != nil || r.Header.Get("Sec-Fetch-Site") != "" {
		return false
	}
	if called, ok := forwardedHost(r); ok && page.Host != "" && isAt(page, called, r) {
		return true
	}
	_, err = r.Cookie(siteCookie)
	return err == nil && (page.Host == "" || isHostHidden(r))
}

// forwardedHost returns the address that a proxy has received a request at, and false if there is
// no sign of a proxy.
func forwardedHost(r *http.Request) (host string, ok bool) {
	if host, _, _ = strings.Cut(r.Header.Get("X-Forwarded-Host"), ","); host != "" {
		return strings.TrimSpace(host), true
	}
	return r.Host, isRelayed(r) || r.Header.Get("X-Forwarded-For") != ""
}

// isRelayed reports whether the connection of a request is not a browser's own. Every browser
// speaks HTTP/1.1 with Connection: keep-alive, which no page can change. A proxy must drop that
// header, and nginx sends close or nothing in its place, in 1.0 and 1.1. No browser speaks HTTP/2
// without TLS.
func isRelayed(r *http.Request) bool {
	if r.ProtoMajor > 1 {
		return r.TLS == nil
	}
	return r.ProtoMinor == 0 || !strings.EqualFold(r.Header.Get("Connection"), "keep-alive")
}

// isAt reports whether a page is at a host. If the proxy names no port, any port matches.
func isAt(page *url.URL, host string, r *http.Request) bool {
	called := url.URL{Host: host}
	port := cmp.Or(called.Port(), r.Header.Get("X-Forwarded-Port"))
	return strings.EqualFold(page.Hostname(), called.Hostname()) &&
		(port == "" || port == cmp.Or(page.Port(), defaultPorts[page.Scheme]))
}

// isHostHidden reports whether a proxy seems to have replaced Host in a browser's request without
// Sec-Fetch-Site, and has named the address nowhere else.
func isHostHidden(r *http.Request) bool {
	host := hostName(r.Host)
	isLoopback := host == "localhost" || parseHost(host).IsLoopback()
	return r.Header.Get("X-Forwarded-Host") == "" &&
		(isLoopback || isRelayed(r) && r.Header.Get("X-Forwarded-For") == "")
}

// markOwnPage adds siteCookie to the headers h of a page whose forms isOwnPage could not recognize
// without it.
func markOwnPage(h http.Header, r *http.Request) {
	isPage := strings.HasPrefix(h.Get("Content-Type"), "text/html") &&
		strings.Contains(r.Header.Get("Accept"), "text/html")
	if !isPage || r.Header.Get("Sec-Fetch-Site") != "" {
		return
	}
	_, err := r.Cookie(siteCookie)
	if err != nil && (isHostHidden(r) || h.Get("Referrer-Policy") == "no-referrer") {
		h.Add("Set-Cookie", siteCookie+"=1; Path=/; HttpOnly; SameSite=Strict")
	}
}
