package api

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// interest is a topic that watchers wait for. The waiting query of Streams names its mark, so that
// only its own news wake them. Its fields are guarded by Streams.mu.
//
// Invariant: unless it has ended, the topic has no event from next up to the end of the entry
// interests.through.
type interest struct {
	epoch, mark string
	next        Place
	silence     *silence // nil: no watcher waits
	watchers    int
	hasEnded    atomic.Bool // its mark no longer holds; its watchers read it without the lock
}

// silence is a run of entries without an event of a topic.
type silence struct {
	broken   chan struct{} // closed when the watchers have to read a page
	isBroken bool
	through  core.Index // with isBroken, its last entry
	pages    map[pageKey]*sharedPage
}

// interests are those of one Streams.
type interests struct {
	byMark  map[string]*interest
	through core.Index // at most Streams.applied
	listed  *listing   // nil: byMark has changed since it was made
	added   []*interest
	woken   int // watchers, since the last round has ended
}

// listing has the interests of a query in its order. It is not modified.
type listing struct {
	all   []*interest
	marks []byte
	epoch string // of all of them; empty: they differ
}

// join adds a watcher to the interest with a mark. applied is the index that the service has.
func (is *interests) join(epoch, mark string, applied core.Index) *interest {
	if len(is.byMark) == 0 {
		is.through = applied
	}
	in := is.byMark[mark]
	if in == nil && len(is.byMark) < reserved.MaxMarks {
		in = &interest{epoch: epoch, mark: mark, next: Place{Index: is.through + 1}}
		is.byMark[mark], is.listed, is.added = in, nil, append(is.added, in)
	}
	if in != nil {
		in.watchers++
	}
	return in
}

// leave removes a watcher from an interest.
func (is *interests) leave(in *interest) {
	if in.watchers--; in.watchers == 0 {
		is.end(in)
	}
}

// end removes an interest, and wakes its watchers.
func (is *interests) end(in *interest) {
	if !in.hasEnded.Swap(true) {
		is.listed = nil
		delete(is.byMark, in.mark)
		is.wake(in)
	}
	if len(is.added) > 2*len(is.byMark) { // no round may come for a long time
		is.added = slices.DeleteFunc(is.added, func(in *interest) bool { return in.hasEnded.Load() })
	}
}

func (is *interests) wake(in *interest) {
	if z := in.silence; z != nil {
		z.isBroken, z.through = true, is.through
		close(z.broken)
		in.silence, is.woken = nil, is.woken+in.watchers
	}
}

// advance notes that a topic may have events before a position.
func (is *interests) advance(in *interest, next Place) {
	if in.next.isBefore(next) {
		in.next = next
		is.wake(in)
	}
}

// list returns the interests for the next query.
func (is *interests) list() *listing {
	is.added = nil
	if is.listed != nil {
		return is.listed
	}
	is.listed = new(listing)
	for i, mark := range slices.Sorted(maps.Keys(is.byMark)) {
		in, l := is.byMark[mark], is.listed
		l.all, l.marks = append(l.all, in), append(l.marks, mark...)
		if i == 0 {
			l.epoch = in.epoch
		} else if in.epoch != l.epoch {
			l.epoch = ""
		}
	}
	return is.listed
}

// query encodes reserved.News for the entries after an index.
func (l *listing) query(after core.Index) []byte {
	data := value.AppendString(value.AppendArray(make([]byte, 0, 32+len(l.marks)), 3), reserved.News)
	return value.AppendString(value.AppendNumber(data, float64(after)), l.marks)
}

// read wakes the interests that the answer to a query concerns. For those that it does not cover,
// any entry may have news.
func (is *interests) read(l *listing, reply core.Reply) {
	end := Place{Index: reply.Index + 1}
	for _, in := range is.added {
		is.advance(in, end)
	}
	if l.all != nil {
		is.readNews(l, reply.Result.Value, end)
	}
	is.through = max(is.through, reply.Index)
}

// readNews reads an answer to reserved.News, which covers the entries before end.
func (is *interests) readNews(l *listing, answer []byte, end Place) {
	r := value.NewReader(answer)
	r.Array()
	epoch, _ := r.Text()
	news, _ := r.Next()
	isKnown := news.Kind == value.Array
	if !isKnown || string(epoch) != l.epoch {
		for _, in := range l.all {
			if in.epoch != string(epoch) {
				is.end(in)
			} else if !isKnown {
				is.advance(in, end)
			}
		}
	}
	for range news.Len / 3 {
		place, _ := r.Next()
		index, _ := r.Next()
		number, _ := r.Next()
		if i := int(place.Number); i >= 0 && i < len(l.all) {
			is.advance(l.all[i], Place{Index: core.Index(index.Number), Number: uint32(number.Number) + 1})
		}
	}
}

// fail wakes all watchers after a query without an answer, so that each asks for itself. After a
// refusal they also ask for new marks.
func (is *interests) fail(l *listing, err error) {
	for _, in := range slices.Concat(l.all, is.added) {
		if isRefusal(err) {
			is.end(in)
		} else {
			is.wake(in)
		}
	}
}

// enter returns the interest in a topic, for a watcher that has seen an index. It returns nil if
// the topic has no mark, and an error if the service has not said so.
func (s *Streams) enter(ctx context.Context, t Topic, known core.Index) (*interest, error) {
	data := value.AppendBool(value.AppendString(value.AppendArray(nil, 3), reserved.Mark), t.Keys)
	reply, err := doForClient(ctx, s.service, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale,
		Data: value.AppendString(data, t.Name),
	}, Retry{Timeout: tagsTime})
	if err != nil && !isRefusal(err) {
		return nil, err
	}
	r := value.NewReader(reply.Result.Value)
	r.Array()
	epoch, _ := r.Text()
	mark, _ := r.Text()
	if len(epoch) == 0 || len(mark) != reserved.MarkBytes {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applied = max(s.applied, known)
	return s.interests.join(string(epoch), string(mark), s.applied), nil
}

// quit undoes enter.
func (s *Streams) quit(in *interest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interests.leave(in)
}

// silenceOf returns the silence of an interest, or nil if its topic may have events from a position
// on.
func (s *Streams) silenceOf(ctx context.Context, in *interest, at Place) *silence {
	s.mu.Lock()
	defer s.mu.Unlock()
	if in.hasEnded.Load() || at.isBefore(in.next) {
		return nil
	}
	if in.silence == nil {
		in.silence = &silence{broken: make(chan struct{})}
	}
	s.startWatch(ctx)
	return in.silence
}

// endOf returns the last entry that a silence covers so far.
func (s *Streams) endOf(z *silence) core.Index {
	s.mu.Lock()
	defer s.mu.Unlock()
	if z.isBroken {
		return z.through
	}
	return s.interests.through
}
