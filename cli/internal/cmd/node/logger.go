package node

import (
	"io"
	"log/slog"
)

// newLogger returns the logger of a node. The level is debug, info, warn or error, the format text
// or json. Errors are exit.ErrUsage.
func newLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	options := slog.HandlerOptions{ReplaceAttr: nameFlags}
	switch level {
	case "debug":
		options.Level = slog.LevelDebug
	case "", "info":
		options.Level = slog.LevelInfo
	case "warn":
		options.Level = slog.LevelWarn
	case "error":
		options.Level = slog.LevelError
	default:
		return nil, badFlag("log-level", " is %q, want debug, info, warn or error", level)
	}
	switch format {
	case "", "text":
		return slog.New(slog.NewTextHandler(w, &options)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, &options)), nil
	}
	return nil, badFlag("log-format", " is %q, want text or json", format)
}

// nameFlags makes errors of the configuration name flags in the log, too.
func nameFlags(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() == slog.KindAny {
		if err, ok := a.Value.Any().(error); ok {
			a.Value = slog.AnyValue(ExitError(err))
		}
	}
	return a
}
