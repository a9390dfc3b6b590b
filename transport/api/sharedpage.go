package api

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// shareTime is how long a watcher waits for the page that another reads.
const shareTime = 100 * time.Millisecond

// pageKey is equal for the watchers of a silence that would send the same query.
type pageKey struct {
	at     Place
	client core.Credentials
}

// sharedPage is the page after a silence. One watcher reads it for all with its pageKey.
type sharedPage struct {
	done chan struct{}
	page page // valid once done is closed; without a reply, each watcher reads its own
}

// pageAfter returns the page of a broken silence, and whether the caller has to read it.
func (s *Streams) pageAfter(z *silence, key pageKey) (_ *sharedPage, isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := z.pages[key]; p != nil {
		return p, false
	}
	if z.pages == nil {
		z.pages = map[pageKey]*sharedPage{}
	}
	z.pages[key] = &sharedPage{done: make(chan struct{})}
	return z.pages[key], true
}

// askOnce is ask for the first page after a silence. Each watcher counts a shared page in its own
// hold, because a slow one keeps it longest.
func (w *watcher) askOnce(ctx context.Context, z *silence, r core.Request) (page, error) {
	shared, isNew := w.streams.pageAfter(z, pageKey{w.at, core.CredentialsOf(ctx).Key()})
	if isNew {
		defer close(shared.done)
		p, err := w.ask(ctx, r)
		if err == nil && len(p.reply.Result.Value) <= core.SmallBytes {
			shared.page = p
		}
		return p, err
	}
	select {
	case <-shared.done:
		p := shared.page
		n := len(p.reply.Result.Value) + cap(p.events)*eventBytes
		if n > 0 && p.reply.Index >= w.applied && w.page.Take(n, n) == nil {
			return p, nil
		}
	case <-time.After(shareTime):
	case <-ctx.Done():
	}
	return w.ask(ctx, r)
}
