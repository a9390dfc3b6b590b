package node

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestLoggerLevelsAndFormats(t *testing.T) {
	for _, c := range []struct{ level, format, want string }{
		{"", "", "level=INFO"},
		{"debug", "json", `"level":"DEBUG"`},
		{"warn", "text", "level=WARN"},
		{"error", "json", `"level":"ERROR"`},
	} {
		var b strings.Builder
		log, err := newLogger(&b, c.level, c.format)
		if err != nil {
			t.Fatal(err)
		}
		log.Debug("x")
		log.Info("x")
		log.Warn("x")
		log.Error("x")
		if first, _, _ := strings.Cut(b.String(), "\n"); !strings.Contains(first, c.want) {
			t.Errorf("%s %s: first line is %s", c.level, c.format, first)
		}
	}
	for level, format := range map[string]string{"loud": "text", "info": "xml"} {
		if _, err := newLogger(io.Discard, level, format); !errors.Is(err, exit.ErrUsage) {
			t.Errorf("%s %s: got %v", level, format, err)
		}
	}
}

// TestLogNamesFlags checks that errors name flags in the log as they do on the terminal.
func TestLogNamesFlags(t *testing.T) {
	var b strings.Builder
	log, err := newLogger(&b, "", "")
	if err != nil {
		t.Fatal(err)
	}
	_, err = server.Config{}.Complete()
	log.Error("x", "err", err, "port", 1)
	if !strings.Contains(b.String(), `err="--id is missing: `) {
		t.Errorf("got %s", b.String())
	}
}
