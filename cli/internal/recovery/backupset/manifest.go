// Package backupset implements the file that holds the backups of all machines of a cluster. It is
// a tar archive of regular files, in this order:
//
//	manifest.json         a Manifest, at most 64 MiB
//	manifest.json.sha256  as sha256sum prints it
//	default.snap          in the format of persist/backup
//	machines/NAME.snap    the same, for each other machine, in the order of the manifest
//
// The manifest of version 1 is one line:
//
//	{"version":1,
//	 "machines":[{"name":"default","history":"9f3c61d2a07be845","index":70,"bytes":4211},
//	             {"name":"shop","replicas":3,"history":"0c1d…","index":912,"bytes":88310}],
//	 "lacks":[{"name":"locks","reason":"no leader"}]}
//
// Each backup has checksums of its own, so damage to one costs only that machine. Each is
// consistent by itself; they are not from the same instant.
//
// Read next: file.go.
package backupset

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// FormatVersion is the newest version of the format.
const FormatVersion = 1

const (
	maxManifestBytes = 64 << 20
	maxReasonBytes   = 256
)

// ErrVersion is returned by Read for a file of an unknown version.
var ErrVersion = errors.New("unknown version of a backup of a cluster")

// Manifest lists the machines of a cluster.
type Manifest struct {
	Version  int       `json:"version"`
	Machines []Machine `json:"machines"` // core.DefaultMachine is the first
	Lacks    []Lack    `json:"lacks,omitempty"`
}

// Machine describes the backup of one machine.
type Machine struct {
	Name     string         `json:"name"`
	Replicas int            `json:"replicas,omitempty"` // zero for core.DefaultMachine
	History  core.HistoryID `json:"history"`
	Index    core.Index     `json:"index"`
	Bytes    int64          `json:"bytes"` // of its file

	// Wanted and WantedLater are those of directory.Group.
	Wanted      int  `json:"wanted_replicas,omitempty"`
	WantedLater bool `json:"wanted_later,omitempty"`

	Like string `json:"like,omitempty"` // that of directory.Group

	Ancestors []core.HistoryID `json:"ancestors,omitempty"` // those of directory.Group
}

// Lack is a machine that could not be saved.
type Lack struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// LackOf returns the Lack of a machine whose backup has failed.
func LackOf(name string, err error) Lack {
	reason := err.Error()
	return Lack{name, strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")}
}

// member returns the name of the machine's file in the archive.
func (m Machine) member() string {
	if m.Name == core.DefaultMachine {
		return m.Name + ".snap"
	}
	return "machines/" + m.Name + ".snap"
}

// decodeManifest decodes and checks a manifest. It reads the version first, because a later one may
// have other fields.
func decodeManifest(src []byte) (m Manifest, err error) {
	var head struct{ Version int }
	if err := json.Unmarshal(src, &head); err != nil {
		return m, err
	}
	if head.Version != FormatVersion {
		return m, fmt.Errorf("%w: got %d, want %d", ErrVersion, head.Version, FormatVersion)
	}
	if err := json.Unmarshal(src, &m); err != nil {
		return m, err
	}
	return m, m.check()
}

func (m Manifest) check() error {
	if len(m.Machines) == 0 || m.Machines[0].Name != core.DefaultMachine {
		return fmt.Errorf("the list of machines does not begin with machine %s", core.DefaultMachine)
	}
	if n := len(m.Machines) - 1 + len(m.Lacks); n > directory.MaxGroups {
		return fmt.Errorf("%d machines, limit %d", n, directory.MaxGroups)
	}
	seen := map[string]bool{}
	checkName := func(name string) error {
		if seen[name] {
			return fmt.Errorf("machine %.80q is listed twice", name)
		}
		seen[name] = true
		return directory.CheckName(name)
	}
	var err error
	for _, one := range m.Machines[1:] {
		if err = cmp.Or(err, checkName(one.Name)); err == nil &&
			(one.Replicas%2 != 1 || one.Replicas > directory.MaxReplicas) {
			err = fmt.Errorf("machine %s has %d replicas, want an odd number up to %d", one.Name,
				one.Replicas, directory.MaxReplicas)
		}
	}
	for _, lack := range m.Lacks {
		err = cmp.Or(err, checkName(lack.Name))
	}
	return err
}
