package logqueue

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// stream is a writer that blocks until held is closed, and fails with err.
type stream struct {
	bytes.Buffer
	held  chan struct{} // writes block until it is closed
	err   error
	part  int // bytes that are written before err
	again int // writes that write one byte and return EAGAIN
}

func (s *stream) Write(p []byte) (int, error) {
	<-s.held
	if s.again > 0 {
		s.again--
		n, _ := s.Buffer.Write(p[:1])
		return n, syscall.EAGAIN
	}
	if s.err != nil {
		n, _ := s.Buffer.Write(p[:min(s.part, len(p))])
		return n, s.err
	}
	return s.Buffer.Write(p)
}

func open() *stream {
	s := &stream{held: make(chan struct{})}
	close(s.held)
	return s
}

func notice(lines int) []byte { return fmt.Appendf(nil, "%d dropped\n", lines) }

func TestLinesAreWrittenInOrder(t *testing.T) {
	s := open()
	q := New(s, notice)
	var want strings.Builder
	for i := range 100 {
		fmt.Fprintf(io.MultiWriter(q, &want), "line %d\n", i)
	}
	q.Close(time.Minute)
	if got := s.String(); got != want.String() {
		t.Errorf("got %q", got)
	}
	q.Close(time.Minute) // a second Close and a late line do no harm
	fmt.Fprintln(q, "late")
}

// TestBlockedStreamDelaysNobody checks that the newest lines are kept, after the number of others.
func TestBlockedStreamDelaysNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stream{held: make(chan struct{})}
		q := New(s, notice)
		fmt.Fprintln(q, "first") // its write blocks until held is closed
		synctest.Wait()
		const size, lines = 1 << 10, 3 << 10
		for i := range lines {
			fmt.Fprintf(q, "%*d\n", size-1, i)
		}
		close(s.held)
		q.Close(time.Minute)
		got := strings.Fields(s.String())
		kept := maxBytes / size
		if len(got) != 1+2+kept || got[1] != fmt.Sprint(lines-kept) || got[2] != "dropped" ||
			got[3] != got[1] || got[len(got)-1] != fmt.Sprint(lines-1) {
			t.Errorf("got %d words, %q … %q", len(got), got[:4], got[len(got)-1])
		}
	})
}

func TestCloseIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stream{held: make(chan struct{})}
		q := New(s, notice)
		fmt.Fprintln(q, "a line")
		begun := time.Now()
		q.Close(time.Second)
		if took := time.Since(begun); took != time.Second {
			t.Errorf("Close took %v, want 1s", took)
		}
		close(s.held)
	})
}

// TestFailingStream checks the number of lines that are lost while the reader has ended, the
// terminal is closed or the disk is full.
func TestFailingStream(t *testing.T) {
	for _, err := range []error{syscall.EPIPE, syscall.EIO, syscall.ENOSPC} {
		synctest.Test(t, func(t *testing.T) {
			s := open()
			q := New(s, notice)
			s.err, s.part = err, 2
			fmt.Fprintln(q, "one")
			synctest.Wait()
			s.part = 0
			fmt.Fprintln(q, "two")
			fmt.Fprintln(q, "three")
			synctest.Wait()
			s.err = nil
			fmt.Fprintln(q, "four")
			q.Close(time.Minute)
			if got, want := s.String(), "on\n3 dropped\nfour\n"; got != want {
				t.Errorf("%v: got %q, want %q", err, got, want)
			}
		})
	}
}

// TestNonBlockingStream is for a stream on which another process has set O_NONBLOCK.
func TestNonBlockingStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open()
		s.again = 3
		q := New(s, notice)
		fmt.Fprintln(q, "abcdef")
		q.Close(time.Minute)
		if got := s.String(); got != "abcdef\n" {
			t.Errorf("got %q", got)
		}
	})
}
