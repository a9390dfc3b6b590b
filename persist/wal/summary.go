package wal

import (
	"errors"
	"hash/crc32"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// No checkpoint follows the frames of the active segment. So after damage there that may have hit
// any record, the state of no group would be known. The summary stands in for that checkpoint. It
// is written with each proof, into the unused bytes before it:
//
//	records       a group record for each group
//	length    4   of the records, in bytes
//	records   4   their number
//	sequence  8   of the next frame
//	previous  4   head of the last frame
//	sum       4   of all bytes before it, started with the sum of the segment header
//	the proof
//
// It is left out if it would come within a sector of a frame, and later frames overwrite it. Open
// reads it only after damage. Versions up to 0.4 take it for the old content of a reused file.
const (
	summaryFixed = 24
	// maxSummaryBytes bounds the records, because a Write waits for the proof.
	maxSummaryBytes = 1 << 20
)

// summary is the states of all groups after a frame. The zero value follows no frame.
type summary struct {
	sequence uint64
	previous uint32
	records  uint32
	body     []byte
}

// encodeSummary returns the summary of the log, or nil if there is no room for it.
func (l *Log) encodeSummary() []byte {
	length := l.checkpointBytes()
	if length > maxSummaryBytes || length+summaryFixed > l.room()-firstFrame {
		return nil
	}
	s, b := l.active(), &l.builder
	b.groups(&l.index, s.sum)
	buf := slices.Clone(b.buf[frameHeader:])
	buf = little.AppendUint32(little.AppendUint32(buf, uint32(len(buf))), b.records)
	buf = little.AppendUint32(little.AppendUint64(buf, l.end.sequence), l.end.chain)
	return little.AppendUint32(buf, crc32.Update(s.sum, castagnoli, buf))
}

// summary returns the summary of the segment, or zero if it has none that can be read.
func (c *scanner) summary() summary {
	if c.summed == nil {
		c.summed = new(c.s.readSummary())
	}
	return *c.summed
}

func (s *segment) readSummary() summary {
	var fixed [summaryFixed]byte
	at := s.proofAt() - summaryFixed
	if at < firstFrame || s.read(fixed[:], at) != nil {
		return summary{}
	}
	length := int64(little.Uint32(fixed[:]))
	if length > min(maxSummaryBytes, at-firstFrame) {
		return summary{}
	}
	buf := make([]byte, length+summaryFixed)
	if s.read(buf, at-length) != nil || sumOf(buf, s.sum) != little.Uint32(fixed[20:]) {
		return summary{}
	}
	return summary{little.Uint64(fixed[8:]), little.Uint32(fixed[16:]), little.Uint32(fixed[4:]),
		buf[:length]}
}

// follows reports whether the summary was written when the log had this end.
func (s summary) follows(e end) bool {
	return s.sequence != 0 && s.sequence == e.sequence && s.previous == e.chain
}

// restate applies the summary as a checkpoint, if there was damage and the log has reached it.
func (r *recovery) restate(c *scanner) error {
	if len(r.found) == 0 || !c.summary().follows(r.end) {
		return nil
	}
	for _, g := range r.groups {
		if g.loss != nil && g.loss.lacks != 0 {
			r.restated = append(r.restated, restated{g, c.s})
		}
	}
	if err := r.checkpoint(c.summary().body, c.summary().records, false); err != nil {
		return c.s.corrupt(c.s.proofAt()-summaryFixed, err)
	}
	return nil
}

// restated is a group that has learnt its state from the summary of a segment.
type restated struct {
	group *group
	by    *segment
}

// needsSummary reports whether a group is readable thanks to the summary of the last segment.
func (r *recovery) needsSummary() bool {
	return slices.ContainsFunc(r.restated, func(x restated) bool {
		return x.group.loss == nil && x.by == r.segments[len(r.segments)-1]
	})
}

// keepSummary seals the active segment, whose summary recovery has needed, so that no proof
// overwrites it. A later summary would not do: after a change of terms, it no longer shows that the
// damaged records have replaced no entry. On a full disk, the log continues in the same segment.
func (l *Log) keepSummary() error {
	if err := l.rotate(0); !errors.Is(err, core.ErrFull) {
		return err
	}
	return l.prove()
}

// skipToSummary moves behind the frame at c.at, if its header is valid and the summary follows it.
// Without that header, the damage may extend over later frames, and the end of the log is unknown.
func (r *recovery) skipToSummary(c *scanner, damage error) (ok bool) {
	f, _, ok := c.unverified()
	next := end{sequence: f.sequence + 1, chain: f.head, kind: f.kind,
		at: c.at + frameRoom(int64(f.length))}
	if !ok || f.kind != frameBatch || !c.summary().follows(next) {
		return false
	}
	r.loseAll(c.s, damage)
	c.at, r.end = next.at, next
	return true
}
