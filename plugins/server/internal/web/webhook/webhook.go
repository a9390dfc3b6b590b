// Package webhook checks the signatures of webhooks. No error of this package contains a secret or
// any part of a request.
//
// Read next: Webhook.Verify, then schemes.go.
package webhook

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// rereadTime is the time between two reads of the file of secrets.
const rereadTime = time.Second

// Config describes a webhook. Scheme and SecretFile are required.
type Config struct {
	Scheme     string          // standard, stripe or body
	SecretFile string          // one secret, or two lines during a rotation; it may change
	Machines   access.Machines // the machines that may use it; default all

	// For the scheme body only.
	Header   string // has the signature; required
	Prefix   string // precedes the signature, such as sha256=; default none
	Encoding string // of the signature: hex or base64; default hex
	IDHeader string // has the id of a delivery, which is not signed; required. none: the body's hash
}

// noIDHeader as Config.IDHeader says that the bodies of two events always differ.
const noIDHeader = "none"

func (c *Config) hasIDHeader() bool { return c.IDHeader != "" && c.IDHeader != noIDHeader }

// validate checks all but the file.
func (c Config) validate() error {
	isBody := c.Scheme == schemeBody
	switch {
	case schemes[c.Scheme] == nil:
		return fmt.Errorf("scheme must be standard, stripe or body, got %q", c.Scheme)
	case c.SecretFile == "":
		return errors.New("secret_file is missing")
	case !isBody && c.Header+c.Prefix+c.Encoding != "":
		return errors.New("header, prefix and encoding are only for the scheme body")
	case !isBody && c.IDHeader != "":
		return errors.New("id_header is only for the scheme body; the others have a signed id")
	case c.IDHeader != "" && (!reserved.IsHeaderName(c.IDHeader) ||
		strings.EqualFold(c.IDHeader, c.Header)):
		return fmt.Errorf("id_header must name a header other than the signature's, got %q", c.IDHeader)
	case isBody && !reserved.IsHeaderName(c.Header):
		return fmt.Errorf("header must name the header with the signature, got %q", c.Header)
	case isBody && c.IDHeader == "":
		return errors.New("id_header is missing, so two events with equal bodies would count as one; " +
			"set it to the header with the id of a delivery, or to none if each body has an id")
	case !slices.Contains([]string{"", "hex", "base64"}, c.Encoding):
		return fmt.Errorf("encoding must be hex or base64, got %q", c.Encoding)
	}
	if err := c.Machines.Check(); err != nil {
		return fmt.Errorf("machines: %w", err)
	}
	return nil
}

// Webhook checks the requests of one sender. Its methods may be called from several goroutines.
type Webhook struct {
	name   string
	config Config
	clock  core.Clock
	log    *slog.Logger

	mu          sync.Mutex
	keys        [][]byte
	readAt      core.Instant
	secretError string

	hasVerified bool   // a signature has matched
	unverified  streak // since the last request that was verified
	isUnsigned  bool   // none of those had the headers of a signature
	refused     streak // verified deliveries, since the last that was accepted
	unserved    warning
	repeats     repeats
}

// New checks a configuration and reads its secrets.
func New(name string, c Config, clock core.Clock, log *slog.Logger) (*Webhook, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	keys, err := readSecrets(c)
	if err != nil {
		return nil, err
	}
	return &Webhook{
		name: name, config: c, clock: clock, log: log, keys: keys, readAt: clock.Now(),
		repeats: repeats{seed: maphash.MakeSeed()},
	}, nil
}

// Serves reports whether a machine may use the webhook. A nil Webhook serves none.
func (w *Webhook) Serves(machine string) bool {
	return w != nil && w.config.Machines.Has(machine)
}

// SignatureHeader returns the canonical name of the header with the signature.
func (w *Webhook) SignatureHeader() string {
	return http.CanonicalHeaderKey(cmp.Or(w.config.Header, signatureHeaders[w.config.Scheme]))
}

// Verify checks a request, and returns the id of its delivery. Errors: ErrUnsigned, ErrSignature,
// ErrTimestamp and ErrNoID.
func (w *Webhook) Verify(h http.Header, body []byte) (id string, err error) {
	c, ok := schemes[w.config.Scheme](&w.config, h)
	if !ok {
		w.recordCheck(ErrUnsigned)
		return "", ErrUnsigned
	}
	err = c.check(w.secrets(), body, time.Unix(0, w.clock.Wall()))
	w.recordCheck(err)
	if err != nil {
		return "", err
	}
	switch id = c.id(body); {
	case id != "" && len(id) <= reserved.MaxDeliveryID:
		return id, nil
	case w.config.hasIDHeader():
		return "", fmt.Errorf("%w; it is read from the header %s", ErrNoID, w.config.IDHeader)
	}
	return "", ErrNoID
}

// Matches reports whether a request has a valid signature. It does not count for Status.
func (w *Webhook) Matches(h http.Header, body []byte) bool {
	c, ok := schemes[w.config.Scheme](&w.config, h)
	return ok && c.check(w.secrets(), body, time.Unix(0, w.clock.Wall())) == nil
}

// secrets returns the keys. It reads the file again if it has not for rereadTime.
func (w *Webhook) secrets() [][]byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.clock.Now()
	if time.Duration(now-w.readAt) < rereadTime {
		return w.keys
	}
	w.readAt = now
	switch keys, err := readSecrets(w.config); {
	case err == nil:
		if !slices.EqualFunc(keys, w.keys, slices.Equal) {
			w.warnOfPasted(keys)
		}
		w.keys, w.secretError = keys, ""
	case err.Error() != w.secretError:
		w.secretError = err.Error()
		w.log.Warn("the webhook keeps its earlier secrets", "webhook", w.name, "err", err)
	}
	return w.keys
}
