package secure

import (
	"context"
	"log/slog"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// ExpiryWarning is the longest remaining validity of a certificate that causes a warning.
	ExpiryWarning = 30 * 24 * time.Hour
	// watchInterval is the time between two warnings.
	watchInterval = 24 * time.Hour
)

// ExpiresSoon reports whether a certificate is in the last quarter of its lifetime, and expires
// within ExpiryWarning. Tools that renew certificates usually do so when a third is left.
func ExpiresSoon(c core.CertificateStatus, now time.Time) bool {
	ends, err := time.Parse(time.RFC3339, c.Ends)
	begins, _ := time.Parse(time.RFC3339, c.Begins) // unknown: long ago
	return err == nil && ends.Sub(now) < min(ends.Sub(begins)/4, ExpiryWarning)
}

// Watch warns of certificates that are invalid or expire soon: at once, daily, and for each signal,
// after which it logs the valid ones as well. read reads the files. Watch returns when ctx ends.
func Watch(
	ctx context.Context, log *slog.Logger, signals <-chan os.Signal,
	read func(now time.Time) []core.CertificateStatus,
) {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for level := slog.LevelDebug; ; {
		now := time.Now()
		seen := map[core.CertificateStatus]bool{}
		for _, c := range read(now) {
			c.Clients = false // peers and clients may share a file
			switch {
			case seen[c]:
			case c.Error != "":
				log.Warn("certificate is not valid", "file", c.File, "err", c.Error)
			case ExpiresSoon(c, now):
				log.Warn("certificate expires within 30 days", "file", c.File, "expires", c.Ends)
			default:
				log.Log(ctx, level, "certificate was read", "file", c.File, "expires", c.Ends)
			}
			seen[c] = true
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			level = slog.LevelDebug
		case <-signals:
			log.Info("reloading certificates; options are read only at startup")
			level = slog.LevelInfo
		}
	}
}
