// Package browser recognizes the requests of web browsers, for servers that a page must not use.
//
// Sec-Fetch-Site is not enough: browsers send it only to HTTPS and loopback addresses. Elsewhere a
// GET has no Origin either, and the page can suppress Referer. What it cannot remove are
// Accept-Language and, in a request to another origin, the browser's User-Agent.
//
// A program can send any header, so this is no protection against programs.
package browser

import (
	"net/http"
	"slices"
	"strings"
)

// programs are parts of the User-Agent of programs that otherwise look like a browser: PowerShell,
// the HTTP library of Apple's systems, and monitors such as "Mozilla/5.0 (compatible; NAME)".
var programs = []string{"PowerShell/", "CFNetwork/", "(compatible;"}

// MayHaveSent reports whether a request has any header that a browser adds by itself. It is true of
// all requests of a page, also of one to its own origin, and of those of some programs.
func MayHaveSent(r *http.Request) bool {
	return has(r, "Origin", "Sec-Fetch-Site", "Referer", "Accept-Language") || HasSent(r)
}

// HasSent reports whether a request is that of a browser. It is true of all requests of a page to
// another origin, and false of those of the usual HTTP libraries.
func HasSent(r *http.Request) bool {
	if has(r, "Origin", "Sec-Fetch-Site") {
		return true
	}
	agent, language := r.UserAgent(), r.Header.Get("Accept-Language")
	if slices.ContainsFunc(programs, func(p string) bool { return strings.Contains(agent, p) }) {
		return false
	}
	return strings.HasPrefix(agent, "Mozilla/") || has(r, "Upgrade-Insecure-Requests") ||
		language != "" && language != "*" // fetch of Node.js sends *
}

func has(r *http.Request, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return r.Header[name] != nil })
}
