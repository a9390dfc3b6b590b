package issuer

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

const (
	refreshTime = 10 * time.Minute // between two fetches
	firstRetry  = time.Second      // after a fetch that gave no key; it doubles up to retryTime
	retryTime   = 30 * time.Second // also the least time between two fetches for tokens
	keepTime    = 24 * time.Hour   // for which keys are used while every fetch fails
	waitTime    = 3 * time.Second  // for which tokens wait for a fetch, which continues

	// maxDoubted bounds issuer.doubted. Beyond it, all are forgotten.
	maxDoubted = 4096
)

// keySet holds the keys of one fetch. It is not modified.
type keySet struct {
	keys    []jose.JSONWebKey
	ignored []ignoredKey
	fetched core.Instant
	number  uint64 // of the fetch; zero: there was none
}

// current returns the keys of an issuer, or nil if they are too old.
func (s *Set) current(i *issuer) *keySet {
	if k := i.keys.Load(); s.clock.Now()-k.fetched < core.Instant(keepTime) {
		return k
	}
	return nil
}

// Run keeps the keys up to date until ctx ends. It calls resume whenever tokens that got ErrWaiting
// can be checked again. resume may call Verify, and may overlap with itself.
func (s *Set) Run(ctx context.Context, resume func()) {
	var running sync.WaitGroup
	for _, i := range s.issuers {
		running.Go(func() { s.keepFresh(ctx, i, resume) }) // both end with ctx
		running.Go(func() { i.limitWaits(ctx, resume) })
	}
	running.Wait()
}

// keepFresh fetches the keys of an issuer whenever that is due or wanted.
func (s *Set) keepFresh(ctx context.Context, i *issuer, resume func()) {
	for retry := firstRetry; ctx.Err() == nil; {
		pause := refreshTime
		if s.refresh(ctx, i) {
			retry = firstRetry
		} else {
			pause, retry = retry, min(2*retry, retryTime)
		}
		i.mu.Lock()
		i.due = s.clock.Now() + core.Instant(pause)
		i.mu.Unlock()
		timer := time.After(pause)
		resume()
		select {
		case <-timer:
		case <-i.wake:
		case <-ctx.Done():
		}
	}
}

// limitWaits ends the waits for a fetch after waitTime, before their requests time out.
func (i *issuer) limitWaits(ctx context.Context, resume func()) {
	for {
		select {
		case <-i.waiting:
		case <-ctx.Done():
			return
		}
		_ = sleep.For(ctx, waitTime)
		i.mu.Lock()
		i.isLate = i.isWanted
		i.mu.Unlock()
		resume()
	}
}

// refresh fetches the keys of an issuer, and reports whether it got one that can be used.
func (s *Set) refresh(ctx context.Context, i *issuer) bool {
	i.mu.Lock()
	wasWanted := i.isWanted // a token that arrives later may have a key that this fetch misses
	select {
	case <-i.wake:
	default:
	}
	if i.begun++; i.begun == 1 {
		i.failing = s.clock.Now()
	}
	number := i.begun
	i.due = 0
	i.mu.Unlock()
	set, err := i.fetch(ctx)
	i.mu.Lock()
	defer i.mu.Unlock()
	now := s.clock.Now()
	if wasWanted {
		i.isWanted, i.next = false, now+core.Instant(retryTime)
	}
	if ctx.Err() == nil {
		s.logFetch(i, set, err)
	}
	if i.err == nil && i.keys.Load().number > 0 {
		i.failing = now
	}
	i.err = err
	if err != nil {
		return false
	}
	set.fetched, set.number = now, number
	i.keys.Store(set)
	return len(set.keys) > 0
}

// logFetch logs how the outcome of a fetch differs from the last one. The caller holds i.mu.
func (s *Set) logFetch(i *issuer, set *keySet, err *fetchError) {
	if err != nil {
		if i.err == nil || i.err.reason != err.reason {
			s.log.Warn("the keys of an issuer cannot be fetched", "issuer", i.name, "err", err)
		}
		return
	}
	if i.err != nil {
		s.log.Info("the keys of an issuer were fetched", "issuer", i.name, "keys", len(set.keys))
	}
	for _, k := range set.ignored {
		if !slices.Contains(i.keys.Load().ignored, k) {
			s.log.Warn("a key of an issuer is not used", "issuer", i.name, "kid", k.id, "reason", k.reason)
		}
	}
}

// doubt returns the error for a token whose signature is by none of some keys, which may be nil.
// The issuer may have replaced them, even under the same id, so doubt asks for a fetch unless a
// token has caused one within retryTime.
func (s *Set) doubt(i *issuer, token, keyID string, among *keySet) error {
	hash := sha256.Sum256([]byte(token))
	i.mu.Lock()
	defer i.mu.Unlock()
	if s.current(i) != among {
		return errReplaced
	}
	if _, ok := i.doubted[hash]; !ok {
		if len(i.doubted) == maxDoubted {
			clear(i.doubted)
		}
		i.doubted[hash] = i.begun
	}
	if !i.isWanted && (i.next == 0 || s.clock.Now() >= i.next) {
		i.isWanted, i.isLate = true, false
		signal(i.wake)
		signal(i.waiting)
	}
	switch {
	case i.isWanted && !i.isLate:
		return ErrWaiting
	case i.isWanted:
		return login.NoKeysError("the keys of the issuer " + i.name + " are being fetched")
	case among == nil || i.err != nil && !among.has(keyID):
		err := login.NoKeysError("the keys of the issuer " + i.name + " cannot be fetched")
		return core.WithRetryAfter(err, time.Duration(min(i.due, i.next)-s.clock.Now()))
	}
	return among.refusal(keyID, among.number > i.doubted[hash])
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// has reports whether the set has a key with an id that is not empty.
func (k *keySet) has(id string) bool {
	hasID := func(key jose.JSONWebKey) bool { return key.KeyID == id }
	return id != "" && slices.ContainsFunc(k.keys, hasID)
}

// refusal returns the error for a token that names a key, and is signed by none of the set. It is
// final if the set is newer than the token.
func (k *keySet) refusal(id string, isFinal bool) error {
	const unknown = "the token is not signed by a key of its issuer"
	at := slices.IndexFunc(k.ignored, func(key ignoredKey) bool { return key.id == id })
	switch {
	case k.has(id) && isFinal:
		return refuse("the signature of the token is wrong")
	case k.has(id):
		return login.WrongSignature.Failure()
	case id != "" && at >= 0 && isFinal:
		return refuse("%s that is used: %s", unknown, k.ignored[at].reason)
	case isFinal:
		return refuse(unknown)
	}
	return login.UnknownKey.Failure()
}

// Status returns the settings and the state of the issuers, ascending by name. s may be nil; the
// result is never.
func (s *Set) Status() []core.IssuerStatus {
	list := []core.IssuerStatus{}
	if s == nil {
		return list
	}
	for _, i := range s.issuers {
		list = append(list, core.IssuerStatus{
			Name: i.name, URL: i.URL, Audience: i.Audience, AcceptClientID: i.AcceptClientID,
			Claims: slices.Compact(slices.Sorted(slices.Values(i.Claims))), Keys: s.keysStatus(i),
		})
	}
	return list
}

func (s *Set) keysStatus(i *issuer) *core.IssuerKeys {
	i.mu.Lock()
	defer i.mu.Unlock()
	since := func(t core.Instant) int64 { return time.Duration(s.clock.Now() - t).Milliseconds() }
	status := new(core.IssuerKeys)
	if k := s.current(i); k != nil && k.number > 0 {
		status.Usable, status.ValidMS = len(k.keys), keepTime.Milliseconds()-since(k.fetched)
		for _, key := range k.ignored {
			status.Ignored = append(status.Ignored, fmt.Sprintf("%q: %s", key.id, key.reason))
		}
	}
	if i.err != nil {
		status.Error = i.err.reason
	}
	if i.begun == 0 {
		status.FailingMS = 1
	} else if i.err != nil || i.keys.Load().number == 0 {
		status.FailingMS = max(since(i.failing), 1)
	}
	return status
}
