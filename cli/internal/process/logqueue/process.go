package logqueue

import (
	"bytes"
	"io"
	"log/slog"
	"os/signal"
	"time"
)

// LastLines is how long a server waits at its end until its log is written.
const LastLines = 2 * time.Second

// IgnoreSignals ignores the signals that a write to the log can cause:
//
//   - SIGPIPE: the reader of the log has ended.
//   - SIGTTOU: a background job writes to a terminal with the setting tostop.
func IgnoreSignals() { signal.Ignore(ignoredSignals...) }

// Notice returns a notice for New in the format of a logger. newLogger may return nil.
func Notice(newLogger func(io.Writer) *slog.Logger) func(lines int) []byte {
	return func(lines int) []byte {
		var line bytes.Buffer
		if log := newLogger(&line); log != nil {
			log.Warn("log lines were dropped: the reader of the log was too slow or gone", "lines", lines)
		}
		return line.Bytes()
	}
}
