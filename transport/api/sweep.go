package api

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const (
	// maxTagsBytes bounds the tags of one query, which thus stays small.
	maxTagsBytes = core.SmallBytes / 2
	// tagsTime is the time for that query.
	tagsTime = time.Second
	// tagsAttempts is for how many of their clients tags are sent before each feed asks for itself.
	tagsAttempts = 3
	// Feeds run in waves, so that other requests do not wait behind all of them. A wave begins when
	// the one before has ended, or after waveTime.
	waveFeeds = 32
	waveTime  = 5 * time.Millisecond
)

// sweeper is what sweep keeps from one round to the next.
type sweeper struct {
	policy   core.Index // of the last answer to reserved.Outdated
	suspects []suspect  // a buffer, like tags
	tags     []byte
}

// sweep runs the feeds whose answers may have changed, at most once in followRest, as long as there
// are feeds. One query tells it that for hundreds of them.
func (s *Streams) sweep() {
	var kept sweeper
	for {
		_ = sleep.For(s.ctx, followRest)
		oldest, isDue, ok := s.oldestFeed()
		if !ok {
			return
		}
		var grown <-chan struct{}
		if oldest.feed != nil { // in any case, so that Streams.applied keeps up
			grown = s.beyond(oldest.feed.ctx, oldest.known)
		}
		if !isDue && !s.await(grown) {
			continue
		}
		kept.suspects = s.suspects(kept.suspects[:0])
		for rest := kept.suspects; len(rest) > 0; {
			rest = rest[s.checkTags(rest, &kept):]
		}
		clear(kept.suspects)
		s.runDue()
	}
}

// oldestFeed returns the idle feed that has seen least, if there is one, and whether any is due. If
// ok is false, sweep must end.
func (s *Streams) oldestFeed() (oldest suspect, isDue, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.stirred:
	default:
	}
	oldest.known = math.MaxUint64
	for _, f := range s.feeds {
		isDue = isDue || f.isIdle() && f.isDue
		if f.isIdle() && f.known < oldest.known {
			oldest = suspect{feed: f, known: f.known}
		}
	}
	s.isSweeping = len(s.feeds) > 0 && s.ctx.Err() == nil
	return oldest, isDue, s.isSweeping
}

// await waits until grown is closed. It returns false if the feeds have changed first.
func (s *Streams) await(grown <-chan struct{}) bool {
	select {
	case <-grown:
		return true
	case <-s.stirred:
	case <-s.ctx.Done():
	}
	return false
}

// stir makes sweep look at the feeds again.
func (s *Streams) stir() {
	select {
	case s.stirred <- struct{}{}:
	default:
	}
}

// suspect is a feed whose answer may have changed after an index.
type suspect struct {
	feed  *feed
	known core.Index
	tag   string
}

// suspects appends the idle feeds with a tag that are behind the service, and makes those without
// one due. If none is behind or due, the waiting query has failed, and all are suspects.
func (s *Streams) suspects(all []suspect) []suspect {
	s.mu.Lock()
	defer s.mu.Unlock()
	below := core.Index(math.MaxUint64)
	for _, f := range s.feeds {
		if f.isIdle() && (f.isDue || f.known < s.applied) {
			below = s.applied
			break
		}
	}
	for _, f := range s.feeds {
		switch tag := f.newest.Load().tag; {
		case !f.isIdle() || f.isDue || f.known >= below:
		case tag == "":
			f.isDue = true
		default:
			all = append(all, suspect{f, f.known, tag})
		}
	}
	return all
}

// checkTags asks for the first n suspects whether their tags hold, and makes the others due. If the
// users or their rights have changed, it makes all feeds due, because some may be refused now.
func (s *Streams) checkTags(suspects []suspect, kept *sweeper) (n int) {
	tags := kept.tags[:0]
	for ; n < min(len(suspects), reserved.MaxTags) && len(tags) < maxTagsBytes; n++ {
		tags = value.AppendString(tags, suspects[n].tag)
	}
	kept.tags = tags
	reply, err := s.askForOutdated(tags, suspects[:min(n, tagsAttempts)])
	if err != nil && !isLasting(err) {
		return len(suspects) // the next sweep asks again
	}
	r := value.NewReader(reply.Result.Value)
	r.Array()
	checked, _ := r.Next()
	flags, _ := r.Next()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, c := range suspects[:n] {
		if len(flags.Bytes) == n && flags.Bytes[i] == 0 {
			c.feed.known = max(c.known, reply.Index)
		} else {
			c.feed.isDue = true
		}
	}
	if now := core.Index(checked.Number); err == nil && now != kept.policy {
		kept.policy = now
		for _, f := range s.feeds {
			f.isDue = true
		}
	}
	return n
}

// askForOutdated sends reserved.Outdated for the first of some clients who is not refused.
func (s *Streams) askForOutdated(tags []byte, clients []suspect) (reply core.Reply, err error) {
	ctx, cancel := context.WithTimeout(s.ctx, tagsTime)
	defer cancel()
	r := core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale, AtLeast: s.newest(),
		Data: value.AppendString(value.AppendString(value.AppendArray(nil, 2), reserved.Outdated), tags),
	}
	for _, c := range clients {
		r.Credentials = core.CredentialsOf(c.feed.ctx)
		if reply, err = ask(ctx, s.service, r); !isLasting(err) {
			break
		}
	}
	return reply, err
}

// isLasting reports whether the same request of the same client would soon fail again.
func isLasting(err error) bool { return isFinal(err) || errors.Is(err, access.ErrQuota) }

// runDue starts the idle feeds that are due.
func (s *Streams) runDue() {
	var due []*feed
	s.mu.Lock()
	for _, f := range s.feeds {
		if f.isIdle() && f.isDue {
			f.isDue, f.isRunning, due = false, true, append(due, f)
		}
	}
	s.mu.Unlock()
	for wave := range slices.Chunk(due, waveFeeds) {
		ended, late := make(chan struct{}, len(wave)), time.After(waveTime)
		for _, f := range wave {
			s.running.Go(func() { f.run(s); ended <- struct{}{} }) // ends within AliveTime
		}
		for left := len(wave); left > 0; left-- {
			select {
			case <-ended:
			case <-late:
				left = 0
			}
		}
	}
}
