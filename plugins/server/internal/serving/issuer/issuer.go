// Package issuer checks the JSON Web Tokens of end users against the public keys of their issuers.
// It knows nothing of roles or requests; package guard does.
//
// Set.Verify never waits for the network. Set.Run fetches the keys, and reports when tokens that
// no known key has signed can be checked again.
//
// Read next: verify.go for the checks, keys.go for the cache, fetch.go, and docs/operate/access.md.
package issuer

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Config describes an issuer. URL and Audience are required.
type Config struct {
	URL      string   // the iss claim of its tokens
	Audience string   // must be in their aud claim
	Claims   []string // the claims passed to the script; default none
	KeysURL  string   // URL of its JSON Web Key Set; default from OpenID Connect Discovery
	CAFile   string   // root certificates for its certificate; default the system's

	// AcceptClientID also admits tokens without an aud claim whose client_id claim is Audience, such
	// as the access tokens of Amazon Cognito.
	AcceptClientID bool

	// Dial connects to host:port, for a program that has its own network; default TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Set holds the issuers of a node. It is safe for concurrent use.
type Set struct {
	issuers []*issuer // ascending by name
	clock   core.Clock
	log     *slog.Logger

	mu       sync.RWMutex
	verified map[string]*verified // by token
	bytes    int                  // of the tokens in verified
}

// issuer is an issuer with its keys.
type issuer struct {
	Config
	name   string
	client *http.Client
	keys   atomic.Pointer[keySet] // never nil

	claimNames []string // see Identity

	wake, waiting chan struct{} // isWanted was set: for keepFresh, and for limitWaits

	mu       sync.Mutex
	isWanted bool         // a token waits for a fetch that has not ended
	isLate   bool         // it has waited for waitTime
	next     core.Instant // isWanted is not set again before this; zero: it was never set
	due      core.Instant // of the next fetch that no token causes; zero: one is in progress
	begun    uint64       // the number of the newest fetch that has begun
	err      *fetchError  // of the last fetch
	failing  core.Instant // since when no fetch has succeeded, if the last has not

	// doubted has the tokens whose signature has failed, with begun as of the first time.
	doubted map[[sha256.Size]byte]uint64
}

// New checks the issuers, whose names are those of stored users, and reads their files. It sends
// nothing.
func New(configs map[string]Config, clock core.Clock, log *slog.Logger) (*Set, error) {
	s := &Set{clock: clock, log: log, verified: map[string]*verified{}}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		c := configs[name]
		i, err := newIssuer(name, c)
		if err != nil {
			return nil, fmt.Errorf("issuer %s: %w", name, err)
		}
		if other, _ := s.find(c.URL, []string{c.Audience}, nil); other != nil {
			return nil, fmt.Errorf("issuer %s: it has the same url and audience as %s", name, other.name)
		}
		s.issuers = append(s.issuers, i)
	}
	for _, i := range s.issuers {
		i.claimNames = s.claimNamesOf(i)
	}
	return s, nil
}

// claimNamesOf returns Identity.ClaimNames for the tokens of an issuer.
func (s *Set) claimNamesOf(i *issuer) []string {
	names := append([]string{"iss", "sub"}, i.Claims...)
	for _, other := range s.issuers {
		if other == i || other.URL != i.URL {
			continue
		}
		names = append(names, "aud") // find chooses between the two
		if i.AcceptClientID || other.AcceptClientID {
			names = append(names, "client_id")
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func newIssuer(name string, c Config) (*issuer, error) {
	switch {
	case !access.IsName(name):
		return nil, errors.New("its name must be a valid user name")
	case c.Audience == "":
		return nil, errors.New("audience is missing")
	}
	if c.URL == "" || c.KeysURL == "" {
		if err := checkURL(c.URL, true); err != nil {
			return nil, fmt.Errorf("url %w", err)
		}
	} else if err := checkURL(c.KeysURL, true); err != nil {
		return nil, fmt.Errorf("keys_url %w", err)
	}
	authorities, err := secure.ReadAuthorities(c.CAFile)
	if err != nil {
		return nil, fmt.Errorf("ca_file: %w", err)
	}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: maxDocument,
		TLSClientConfig: &tls.Config{RootCAs: authorities}, TLSHandshakeTimeout: fetchTime,
	}
	if c.Dial != nil {
		transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
			return c.Dial(ctx, address)
		}
	}
	i := &issuer{Config: c, name: name, doubted: map[[sha256.Size]byte]uint64{}, client: &http.Client{
		Transport:     port.WatchHTTP(transport),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	i.wake, i.waiting = make(chan struct{}, 1), make(chan struct{}, 1)
	i.keys.Store(new(keySet))
	return i, nil
}

// checkURL returns an error unless keys from a URL cannot be replaced in transit.
func checkURL(text string, mayBeLocal bool) error {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http":
		return errors.New("must begin with https:// and a host")
	case u.User != nil:
		return errors.New("must not contain a user")
	case u.Scheme == "https":
		return nil
	}
	address, _ := netip.ParseAddr(u.Hostname())
	if !mayBeLocal || u.Hostname() != "localhost" && !address.IsLoopback() {
		return errors.New("must begin with https://; http:// is only for an issuer on loopback")
	}
	return nil
}

// find returns the first issuer with a URL and one of the audiences, and whether any has the URL.
// client is the claim client_id, which counts only if there is no claim aud.
func (s *Set) find(url string, audiences []string, client any) (_ *issuer, isKnown bool) {
	for _, i := range s.issuers {
		isClient := audiences == nil && i.AcceptClientID && client == i.Audience
		if i.URL == url && (isClient || slices.Contains(audiences, i.Audience)) {
			return i, true
		}
		isKnown = isKnown || i.URL == url
	}
	return nil, isKnown
}

func (s *Set) now() time.Time { return time.Unix(0, s.clock.Wall()) }
