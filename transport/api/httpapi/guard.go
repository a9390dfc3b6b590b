package httpapi

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/transport/internal/browser"
)

// privateNames are domain suffixes that cannot be registered, so no third party can host a web page
// there.
var privateNames = []string{
	".localhost", ".local", ".internal", ".svc", ".lan", ".home.arpa", ".test",
}

// guard refuses web pages of other origins. Without it, any page that a user visits could write to
// a node that the browser can reach.
//
//   - A page of another origin may not change anything, and not read answers, unless Config.Origins
//     has its origin. Browsers name the origin of a POST, but not always that of a GET: see
//     isForeignWrite.
//   - A page whose own name points to the node (DNS rebinding) has the same origin for the browser.
//     So a request must have an address, a private name or one of Config.Hosts as its Host. Under
//     TLS the browser has compared the name with the certificate instead.
type guard struct {
	hosts, origins []string
	exposed        string // the headers that pages may read
	crossOrigin    *http.CrossOriginProtection
}

func newGuard(c Config, address string) (*guard, error) {
	g := &guard{hosts: slices.Clone(c.Hosts), origins: c.Origins, exposed: headersFor(pageReads)}
	if host, _, err := net.SplitHostPort(address); err == nil {
		g.hosts = append(g.hosts, host)
	}
	g.crossOrigin = http.NewCrossOriginProtection()
	for _, origin := range c.Origins {
		if origin == "*" {
			continue
		}
		if err := g.crossOrigin.AddTrustedOrigin(origin); err != nil {
			return nil, fmt.Errorf("origin %s: %w", origin, err)
		}
	}
	return g, nil
}

// protect returns a handler that passes on what the guard allows.
func (s *Server) protect(next http.Handler) http.Handler {
	g := s.guard
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")         // or a cache would answer reads, and GET /del
		w.Header().Set("X-Content-Type-Options", "nosniff") // no stored value is a script or a style
		isAllowed := g.share(w, r)
		err := g.check(r, isAllowed)
		if err == nil {
			r, err = keepPath(r)
		}
		switch {
		case err != nil:
			s.serve(w, r, func(*exchange) error { return err })
		case r.Method == http.MethodOptions && isAllowed:
			answerPreflight(w)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// check returns why a request is refused.
func (g *guard) check(r *http.Request, isAllowed bool) error {
	if r.TLS == nil && !g.serves(r.Host) {
		return problem(http.StatusForbidden, "host",
			"%s is not a name of this node; --api.http.hosts adds it", r.Host)
	}
	if !isAllowed && (g.crossOrigin.Check(r) != nil || g.isForeignWrite(r)) {
		return problem(http.StatusForbidden, "origin", "this request is not allowed from a page of "+
			"another origin, or from a browser that sends no origin; --api.http.origins allows an origin")
	}
	return nil
}

// isForeignWrite reports whether a request is a GET or HEAD that writes to the log, from a browser
// that does not show that it comes from a page of this node or of an allowed origin.
func (g *guard) isForeignWrite(r *http.Request) bool {
	isProbe := r.URL.Path == "/v1/cluster/health"
	_, path, _ := cutMachine(r.URL.Path)
	if r.Method != http.MethodGet && r.Method != http.MethodHead || path != "/del" && !isProbe {
		return false
	}
	site, page := r.Header.Get("Sec-Fetch-Site"), cmp.Or(r.Header.Get("Origin"), r.Referer())
	switch u, err := url.Parse(page); {
	case site == "same-origin":
		return false
	case site == "none": // the user has entered this address, or one that redirects to it
		return !isProbe
	case page == "":
		return browser.HasSent(r)
	case err != nil:
		return true
	default:
		return !g.allows(u.Scheme+"://"+u.Host) && (site != "" || u.Host != r.Host)
	}
}

// allows reports whether pages of an origin may use the API.
func (g *guard) allows(origin string) bool {
	return slices.Contains(g.origins, origin) || slices.Contains(g.origins, "*")
}

// serves reports whether a Host header names this node, or an address.
func (g *guard) serves(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	if err == nil || !strings.Contains(host, ".") {
		return true
	}
	return slices.ContainsFunc(privateNames, func(end string) bool {
		return strings.HasSuffix(host, end)
	}) || slices.ContainsFunc(g.hosts, func(own string) bool {
		return own == "*" || strings.EqualFold(own, host)
	})
}
