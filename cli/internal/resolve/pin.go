package resolve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/core"
)

// ErrOtherSource is returned by Open if the arguments, or what they lead to now, are not those of
// Options.Pinned.
var ErrOtherSource = errors.New("the restore began with another source")

// Pin names the states of a Cluster, also after a restored cluster has added its own backups to the
// location. It can be stored as JSON, and has no secret. For standard input and for a running
// cluster, Open needs the same input or the same --from again.
type Pin struct {
	// Source is the argument with an absolute path, "-", or "--from" and its value.
	Source string `json:"source"`
	// Asked is the flag that has named the moment, unless that is relative or the latest.
	Asked string `json:"asked,omitempty"`

	Backup   string     `json:"backup,omitempty"`    // the URL of the backup that was chosen
	SkipsLog bool       `json:"skips_log,omitempty"` // the archived logs are left out
	At       time.Time  `json:"at,omitzero"`
	Before   core.Index `json:"before,omitempty"`
	IsLatest bool       `json:"latest,omitempty"`

	// History and Index are those of Cluster.Default.
	History core.HistoryID `json:"history,omitzero"`
	Index   core.Index     `json:"index"`
}

// String returns the source as the user has named it, for a message.
func (p Pin) String() string { return strings.TrimSpace(p.Source + " " + p.Asked) }

// pinOf returns a Pin with Source and Asked.
func pinOf(path string, r source.Request) (p Pin, err error) {
	if !r.IsZero() {
		path = r.Path()
	}
	switch {
	case path == "":
		p.Source = strings.TrimSpace(r.Suffix())
	case path == "-":
		p.Source = path
	case strings.Contains(path, "://"):
		schedule, name, err := backupurl.Parse(path, os.Getenv)
		if err != nil {
			return p, exit.Usagef("restore: %w", err)
		}
		p.Source = backupurl.OfFile(schedule, name)
	default:
		p.Source, err = filepath.Abs(path)
	}
	if !r.IsZero() && !r.IsLatest && !r.IsRelative {
		p.Asked = r.Moment.String()
	}
	return p, err
}

// apply returns the arguments of Open that lead to the pinned states.
func (p Pin) apply(asked Pin, r source.Request) (path string, _ source.Request, _ error) {
	isSame := asked.Source == p.Source || asked.Source == p.Backup
	if !isSame || asked.Asked != p.Asked {
		return "", r, exit.Usagef("%w: got %v, want %v", ErrOtherSource, asked, p)
	}
	path = p.Source
	if p.Backup != "" {
		path, r = p.Backup, r.WithPath(p.Backup)
	}
	r.Moment = moment.Moment{At: p.At, Before: p.Before, IsLatest: p.IsLatest}
	return path, r, nil
}

// completePin adds what all sources have in common to c.Pin, and compares it with an earlier one.
func (c *Cluster) completePin(asked Pin, earlier *Pin) error {
	p := &c.Pin
	p.Source, p.Asked = asked.Source, asked.Asked
	p.History, p.Index = c.Default.History, c.Default.Index
	if earlier == nil {
		return nil
	}
	if p.History != earlier.History || p.Index != earlier.Index {
		return exit.Mark(fmt.Errorf("%w: got entry %d of history %v, want entry %d of %v",
			ErrOtherSource, p.Index, p.History, earlier.Index, earlier.History), exit.ErrUsage)
	}
	*p = *earlier
	return nil
}
