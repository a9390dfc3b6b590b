package wal

import "github.com/tidelock-raft/tidelock/persist/internal/pagecache"

// Linux caches a file in pages as large as the write or the read-ahead that has brought them in.
// A small write makes such a page dirty as a whole: the sync visits all of its blocks, and
// write_bytes of /proc/PID/io counts them, although the disk gets only the changed ones.
//
// Zeros, the earlier life of a reused file, recovery, and any reader of the active segment leave
// large pages after the end of the log. So a frame that enters a new page first evicts all pages
// after the end, and gets pages no larger than itself. The entries before the end stay cached,
// except for the last large page when a segment is first appended to.
//
// Linux reads an evicted page from the disk before it changes a part of it. So that frame is padded
// with zeros to the end of its last page. The zeros replace only unused bytes.

// largestPage is the length of the largest page of the cache, in small ones.
const largestPage = 512

// writeFrame writes the frame in b at the end of the log, which is at off.
func (s *segment) writeFrame(b *builder, off int64) error {
	frame := b.buf
	if page := pagecache.PageBytes(s.file); page > 0 {
		end := off + int64(len(frame))
		lo, hi := roundUp(off, page), roundUp(end, page)
		if !s.isAppended { // the end itself may be within a large page
			lo, s.isAppended = off-off%(largestPage*page), true
		}
		if lo < hi {
			pagecache.DropFrom(s.file, lo)
		}
		if lo < hi && hi <= s.unusedEnd {
			frame = append(frame, make([]byte, hi-end)...)
			b.buf = frame[:len(b.buf)] // keeps the memory, if it has grown
		}
	}
	_, err := s.file.WriteAt(frame, off)
	return err
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }
