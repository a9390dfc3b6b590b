package api

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Version identifies an answer to a followed query: a client that names the last one it has seen is
// not sent the same answer again, by any node. Only the hash decides that, so a version is valid in
// every history of the cluster.
type Version struct {
	Index core.Index // the applied index of the state
	Hash  uint64     // the hash of the answer
}

// ParseVersion reads what String returns. The error is an ErrMalformed.
func ParseVersion(text string) (Version, error) {
	index, hash, _ := strings.Cut(text, ".")
	i, err := strconv.ParseUint(index, 10, 53)
	h, wrong := strconv.ParseUint(hash, 16, 64)
	if err != nil || wrong != nil {
		return Version{}, Malformed("a version must be INDEX.HASH, got %q", text)
	}
	return Version{core.Index(i), h}, nil
}

// String returns the version as INDEX.HASH.
func (v Version) String() string { return fmt.Sprintf("%d.%x", v.Index, v.Hash) }

// Answer is an answer to a followed query. Without Value and Failure, it says that nothing is new.
type Answer struct {
	Version Version
	Value   []byte // in canonical encoding
	Failure *core.Failure
}

// Follow runs a query whenever the state may have changed, at most 20 times a second, and yields
// each answer that differs from the one before, until ctx ends or yield returns an error. After
// their first answer, clients with the same query and credentials share its runs. A slow client
// skips answers and delays no other. If the first answer is the one that the client has seen,
// Follow yields one without news, so that the client knows that it is served.
//
// Every AliveTime, Follow repeats the query as a linearizable one, and yields an answer without
// news if there is none. It returns an ErrStalled if that is not possible.
func (s *Streams) Follow(
	ctx context.Context, r core.Request, seen Version, yield func(Answer) error,
) error {
	ctx, stop := s.join(ctx)
	defer stop()
	ctx, held := withOwnHold(ctx, ctx) // counts the answer that is being yielded
	defer held.Release()
	if seen != (Version{}) { // its index may be one of another history, so it cannot be waited for
		r = linearizable(r)
	}
	first, err := answerOf(opening(ctx, s.service, r, AliveTime))
	if err != nil {
		return s.explain(err)
	}
	end, err := CountWaiting(ctx, s.guard, 0)
	if err != nil {
		return err
	}
	defer end()
	c := follower{last: tagged{Answer: Answer{Version: seen}}, yield: yield}
	f, leave := s.subscribe(ctx, r, tagged{Answer: first})
	defer leave()
	alive := time.NewTicker(AliveTime)
	defer alive.Stop()
	expired := atExpiry(ctx, s.guard)
	var read *update
	for err = c.confirm(tagged{Answer: first}, nil); err == nil; {
		held.Release()
		if u := f.newest.Load(); u != read {
			if read, err = u, u.err; err == nil && u.Version.Index >= c.last.Version.Index {
				err = c.deliverShared(u.tagged, held)
			}
			continue
		}
		if own := c.last.Version; own.Hash == read.Version.Hash {
			c.last.tag = read.tag // a tag with ranges holds only while it is checked, as a feed's is
		} else if own.Index > read.Version.Index {
			s.demand(f, own.Index)
		}
		select {
		case <-read.replaced:
		case <-alive.C:
			err = c.confirm(s.prove(ctx, r, c.last))
		case <-expired:
			err = c.confirm(s.prove(ctx, r, c.last))
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return s.explain(err)
}

// prove repeats a followed query as a linearizable one.
func (s *Streams) prove(ctx context.Context, r core.Request, last tagged) (next tagged, err error) {
	err = s.outlastLoad(ctx, func() error {
		next, err = s.refresh(ctx, linearizable(r), last, stallTime)
		return err
	})
	return next, err
}

// follower is one client of Follow.
type follower struct {
	last  tagged // only its version and its tag
	yield func(Answer) error
}

// deliver yields an answer if it differs from the last one.
func (c *follower) deliver(a tagged) error {
	isNews := a.Version.Hash != c.last.Version.Hash
	c.last.Version, c.last.tag = a.Version, a.tag
	if isNews {
		return c.yield(a.Answer)
	}
	return nil
}

// deliverShared is deliver for an answer of a feed. A slow client keeps it after the feed has
// replaced it, so it counts for each client.
func (c *follower) deliverShared(a tagged, held *core.Hold) error {
	if n := len(a.Value); a.Version.Hash != c.last.Version.Hash {
		if err := held.Take(n, n); err != nil {
			return err
		}
	}
	return c.deliver(a)
}

// confirm yields the outcome of a linearizable query: news, or that there is none.
func (c *follower) confirm(a tagged, err error) error {
	if err != nil {
		return err
	}
	if a.Version.Hash != c.last.Version.Hash {
		return c.deliver(a)
	}
	c.last.Version, c.last.tag = a.Version, a.tag
	return c.yield(Answer{Version: a.Version})
}

// answerOf converts the outcome of a query. A failure of the machine is an answer; a refusal by
// access control is an error.
func answerOf(reply core.Reply, err error) (Answer, error) {
	a := Answer{Value: reply.Result.Value}
	if err != nil && (core.IsDenied(err) || !errors.As(err, &a.Failure)) {
		return Answer{}, err
	}
	a.Version = Version{reply.Index, a.hash()}
	return a, nil
}

// hash returns a number that differs for different answers, and is never zero.
func (a *Answer) hash() uint64 {
	h := fnv.New64a()
	_, _ = h.Write(a.Value) // never fails
	if a.Failure != nil {
		_, _ = fmt.Fprintf(h, "%s\x00%s", a.Failure.Code, a.Failure.Message)
	}
	return h.Sum64() | 1
}
