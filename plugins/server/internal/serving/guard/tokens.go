package guard

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

const (
	// tokenNotice is the longest time for which a token is reported before it expires.
	tokenNotice = 14 * 24 * time.Hour
	// tokenScanEvery is the longest time for which a count of the tokens is used again.
	tokenScanEvery = time.Second
)

// AgreedTime returns the time by which credentials expire; see api.AgreedTime.
func (g *Guard) AgreedTime() time.Time { return time.Unix(0, g.config.Agreed.Wall()) }

// tokenWatch finds the tokens that have no successor and are in the last quarter of their lifetime,
// or in its last tokenNotice. They are reported for as long again after they have expired.
//
// A token does not record its age, but the audit trail has its creation. One whose record was
// dropped before this node saw it counts as old.
type tokenWatch struct {
	mu      sync.Mutex
	policy  *access.Policy // of the last scan
	scanned time.Time
	endings []ending // of the users in policy
	found   core.EndingTokens
}

// ending is the last token of a user.
type ending struct {
	id      string
	expires int64 // Unix ms
	notice  time.Duration
}

// ending counts the tokens to report.
func (w *tokenWatch) ending(s *access.State, now time.Time) core.EndingTokens {
	if !s.Policy.Enabled {
		return core.EndingTokens{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.Policy != w.policy {
		w.policy, w.endings = s.Policy, endingsOf(s, w.endings)
	} else if now.Sub(w.scanned).Abs() < tokenScanEvery {
		return w.found
	}
	w.scanned, w.found = now, core.EndingTokens{}
	for _, e := range w.endings {
		if time.UnixMilli(e.expires).Sub(now).Abs() <= e.notice {
			w.found.Count++
			w.found.FirstMS = min(cmp.Or(w.found.FirstMS, e.expires), e.expires)
		}
	}
	return w.found
}

// endingsOf returns the last token of each user whose tokens all expire.
func endingsOf(s *access.State, known []ending) (list []ending) {
	notices := map[string]time.Duration{}
	for _, e := range known {
		notices[e.id] = e.notice
	}
	var created map[string]int64
	for _, u := range s.Policy.Users() {
		neverEnds := func(t access.Token) bool { return t.Expires == 0 }
		if len(u.Tokens) == 0 || slices.ContainsFunc(u.Tokens, neverEnds) {
			continue
		}
		last := slices.MaxFunc(u.Tokens, func(a, b access.Token) int {
			return cmp.Compare(a.Expires, b.Expires)
		})
		notice, isKnown := notices[last.ID()]
		if !isKnown {
			if created == nil {
				created = creations(s.Trail)
			}
			lifetime := time.UnixMilli(last.Expires).Sub(time.Unix(0, created[last.ID()]))
			notice = min(lifetime/4, tokenNotice)
		}
		list = append(list, ending{last.ID(), last.Expires, notice})
	}
	return list
}

// creations returns when tokens were created, in Unix ns by id.
func creations(trail []access.Record) map[string]int64 {
	created := map[string]int64{}
	for _, r := range trail {
		if id, ok := r.CreatedToken(); ok {
			created[id] = r.Time
		}
	}
	return created
}
