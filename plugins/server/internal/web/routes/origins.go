package routes

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// This file follows the CORS protocol of the Fetch standard,
// https://fetch.spec.whatwg.org/#http-cors-protocol. ownpage.go recognizes the port's own pages.

const allowCredentials = "Access-Control-Allow-Credentials"

// browserSchemes are the schemes of Authorization that a browser sends without a page's help.
var browserSchemes = []string{"basic", "digest", "negotiate", "ntlm"}

// defaultPorts has the port of each scheme that an origin leaves out.
var defaultPorts = map[string]string{"http": "80", "https": "443"}

// origins are the web pages that may use the routes, besides those that the port serves itself.
type origins struct {
	named      []string
	isOpen     bool // the list has *
	protection *http.CrossOriginProtection
}

func newOrigins(list []string) (origins, error) {
	o := origins{protection: http.NewCrossOriginProtection()}
	for _, origin := range list {
		if origin = withoutDefaultPort(strings.ToLower(origin)); origin == "*" {
			o.isOpen = true
			continue
		}
		if o.protection.AddTrustedOrigin(origin) != nil || strings.Contains(origin, "*") {
			return o, fmt.Errorf("origins: %q must be *, or like https://shop.example.com", origin)
		}
		o.named = append(o.named, origin)
	}
	return o, nil
}

// withoutDefaultPort returns an origin as a browser writes it.
func withoutDefaultPort(origin string) string {
	scheme, _, _ := strings.Cut(origin, "://")
	return strings.TrimSuffix(origin, ":"+defaultPorts[scheme])
}

// allowed returns the origin of a request if it is listed, and else an empty string.
func (o *origins) allowed(r *http.Request) string {
	if origin := r.Header.Get("Origin"); o.isOpen || slices.Contains(o.named, origin) {
		return origin
	}
	return ""
}

// checkWrite refuses a write from a page that is not listed. With *, it refuses only a write with
// the visitor's credentials, which a form sends without a preflight.
func (o *origins) checkWrite(r *http.Request, route *reserved.RouteSpec) *refusal {
	switch {
	case o.protection.Check(r) == nil, isOwnPage(r), o.isOpen && !hasCredentials(r, route):
		return nil
	case o.isOpen:
		return refuse(wrongOrigin, "a page may write with credentials only if origins lists it by name")
	case r.Header.Get("Sec-Fetch-Site") == "" && isRelayed(r) && isHostHidden(r):
		return refuse(wrongOrigin, "a page of this origin may not write; if it is the site's own, "+
			"have the proxy pass the header Host, or list the page in origins")
	}
	return refuse(wrongOrigin, "a page of this origin may not write")
}

// hasCredentials reports whether a route would get credentials that the browser may have added.
func hasCredentials(r *http.Request, route *reserved.RouteSpec) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return reads(route, "cookie") && r.Header.Get("Cookie") != "" ||
		reads(route, "authorization") && slices.Contains(browserSchemes, strings.ToLower(scheme))
}

// reads reports whether a route lists a header. A nil route lists none.
func reads(route *reserved.RouteSpec, name string) bool {
	return route != nil && slices.Contains(route.Headers, name)
}

// preflight returns the method that a listed page asks about, or an empty string.
func (o *origins) preflight(r *http.Request) string {
	if r.Method != http.MethodOptions || o.allowed(r) == "" {
		return ""
	}
	return r.Header.Get("Access-Control-Request-Method")
}

// share lets a listed page read a response with the headers h. It allows credentials if the page is
// listed by name and the route reads them, whatever the script has set. route may be nil.
func (o *origins) share(h http.Header, r *http.Request, route *reserved.RouteSpec) {
	if !o.isOpen && len(o.named) == 0 {
		return
	}
	h.Del(allowCredentials)
	if origin := o.allowed(r); origin != "" {
		exposed := "*"
		if slices.Contains(o.named, origin) && (reads(route, "cookie") || reads(route, "authorization")) {
			exposed = namesIn(h) // with credentials, a browser takes * for a name
			h.Set(allowCredentials, "true")
		}
		h.Set("Access-Control-Allow-Origin", origin)
		h.Add("Access-Control-Expose-Headers", exposed)
	}
	h.Add("Vary", "Origin")
}

// namesIn lists the headers of a response that a page can read.
func namesIn(h http.Header) string {
	names := []string{"Date"} // net/http adds it
	for name := range h {
		if name != "Set-Cookie" && !strings.HasPrefix(name, "Access-Control-") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// preflightResponse allows a method, the headers that its route reads, and any other that the page
// asks for except Authorization. Libraries add headers such as traceparent, which the node drops.
func preflightResponse(
	r *http.Request, method string, route *reserved.RouteSpec,
) reserved.RouteResponse {
	names := append([]string{"content-type"}, route.Headers...)
	known := len(names)
	asked := strings.Join(r.Header["Access-Control-Request-Headers"], ",")
	for name := range strings.SplitSeq(strings.ToLower(asked), ",") {
		name = strings.TrimSpace(name)
		isWithheld := name == "authorization" || name == "*"
		if reserved.IsHeaderName(name) && !isWithheld && !slices.Contains(names[:known], name) {
			names = append(names, name)
		}
	}
	return reserved.RouteResponse{Status: http.StatusNoContent, Headers: [][2]string{
		{"Access-Control-Allow-Methods", method},
		{"Access-Control-Allow-Headers", strings.Join(names, ", ")},
		{"Access-Control-Max-Age", "600"},
	}}
}
