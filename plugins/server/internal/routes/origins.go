package routes

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// origins are the web pages that may use the routes, besides those that the port serves itself.
type origins struct {
	list       []string
	isOpen     bool // the list has *
	protection *http.CrossOriginProtection
}

func newOrigins(list []string) (origins, error) {
	o := origins{protection: http.NewCrossOriginProtection()}
	for _, origin := range list {
		if origin = strings.ToLower(origin); origin == "*" {
			o.isOpen = true
		} else if o.protection.AddTrustedOrigin(origin) != nil || strings.Contains(origin, "*") {
			return o, fmt.Errorf("origins: %q must be *, or like https://shop.example.com", origin)
		}
		o.list = append(o.list, origin)
	}
	return o, nil
}

// allowed returns the origin of a request if it is listed, and else an empty string.
func (o *origins) allowed(r *http.Request) string {
	if origin := r.Header.Get("Origin"); o.isOpen || slices.Contains(o.list, origin) {
		return origin
	}
	return ""
}

// mayWrite reports whether a request is not a write from a page that is not listed.
func (o *origins) mayWrite(r *http.Request) bool { return o.isOpen || o.protection.Check(r) == nil }

// preflight returns the method that a listed page asks about, or an empty string.
func (o *origins) preflight(r *http.Request) string {
	if r.Method != http.MethodOptions || o.allowed(r) == "" {
		return ""
	}
	return r.Header.Get("Access-Control-Request-Method")
}

// share lets a listed page read the response.
func (o *origins) share(h http.Header, r *http.Request) {
	if len(o.list) == 0 {
		return
	}
	h.Add("Vary", "Origin")
	if origin := o.allowed(r); origin != "" {
		h.Set("Access-Control-Allow-Origin", origin)
		h.Add("Access-Control-Expose-Headers", "*")
	}
}

// preflightResponse allows a method, and every header that its route reads.
func preflightResponse(method string, route *reserved.RouteSpec) reserved.RouteResponse {
	headers := strings.Join(append([]string{"content-type"}, route.Headers...), ", ")
	return reserved.RouteResponse{Status: http.StatusNoContent, Headers: [][2]string{
		{"Access-Control-Allow-Methods", method}, {"Access-Control-Allow-Headers", headers},
		{"Access-Control-Max-Age", "600"},
	}}
}
