// Package moment computes the state of a machine at an earlier moment, from a snapshot and the
// entries after it, compares it with the digests of its source, and writes it as a backup. Where
// these come from is not its concern: a source describes what it has as a list of Span.
//
// Read next: player.go, replay.go, proof.go, memory.go, save.go, and package source for the flags
// and the sources.
package moment

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Moment names a state of a machine. At most one field is set; the zero value names none.
type Moment struct {
	At       time.Time  // the state after the last entry whose time is not later
	Before   core.Index // the state after the entry before this one
	IsLatest bool       // the newest state that the source has

	isBase bool // of a span; see Span.Base
}

// Latest is the text of a Moment with IsLatest.
const Latest = "latest"

// IsZero reports whether m names no state.
func (m Moment) IsZero() bool { return m.At.IsZero() && m.Before == 0 && !m.IsLatest }

// String returns the flag that names the moment.
func (m Moment) String() string {
	switch {
	case m.IsLatest:
		return "--at " + Latest
	case m.Before != 0:
		return fmt.Sprint("--before ", m.Before)
	}
	return "--at " + Format(m.At.UnixNano())
}

// Format returns a time of the log in a form that ParseTime reads without loss.
func Format(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339Nano) }

// The years whose times fit into Unix nanoseconds.
const minYear, maxYear = 1970, 2261

// ParseTime reads a time with a zone, or a duration such as 10m or 1d12h, which means that long
// before now. A day has 24 hours.
func ParseTime(text string, now time.Time) (t time.Time, isRelative bool, err error) {
	text = strings.TrimSpace(text)
	ago, err := parseDuration(strings.TrimSpace(strings.TrimSuffix(text, "ago")))
	t, isRelative = now.Add(-ago.Abs()), err == nil
	if !isRelative {
		t, err = parseDate(text)
	}
	if err == nil && (t.Year() < minYear || t.Year() > maxYear) {
		err = fmt.Errorf("the year must be from %d to %d, got %d", minYear, maxYear, t.Year())
	}
	return t, isRelative, err
}

// parseDuration is time.ParseDuration with days, which come first.
func parseDuration(text string) (time.Duration, error) {
	parts := withDays().FindStringSubmatch(text)
	if parts == nil {
		return time.ParseDuration(text)
	}
	// A day is 24 times its number of hours, which leaves fractions and overflows to package time.
	return time.ParseDuration(strings.Repeat(parts[1]+"h", 24) + parts[2])
}

var withDays = quote.Pattern(`^[-+]?([0-9.]+)d([0-9].*)?$`)

func parseDate(text string) (time.Time, error) {
	spelled := strings.ToUpper(text)
	if date, clock, ok := strings.Cut(spelled, " "); ok {
		spelled = date + "T" + strings.ReplaceAll(strings.Replace(clock, "UTC", "Z", 1), " ", "")
	}
	for _, clock := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
			if t, err := time.Parse(clock+zone, spelled); err == nil {
				return t, nil
			}
		}
		if _, err := time.Parse(clock, spelled); err == nil {
			return time.Time{}, errors.New("the time has no zone; add Z for UTC, or one such as +01:00")
		}
	}
	return time.Time{}, fmt.Errorf("want a time such as 2030-01-31T12:00:00Z, or a duration such as "+
		"10m or 1d for that long ago, got %.64q", text)
}
