package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/crc64"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// FormatVersion is the newest version of the format of backups.
const FormatVersion = latest

const (
	magic       = "tideback"
	version     = 1 // of a file without a history, which earlier versions can read, too
	withHistory = 2
	withLevel   = 3  // as 2, with a feature level in the membership
	withName    = 4  // as 3, with the name of a machine of the directory
	withLevel4  = 5  // as 4, with the level core.LevelBackup5; the name may be empty
	withLevel5  = 6  // as 5, with the level core.LevelBackup6, and Meta.Replicas
	withLevel6  = 7  // as 6, with the level core.LevelBackup7
	withLevel7  = 8  // as 7, with the level core.LevelBackup8
	withLevel8  = 9  // as 8, with the level core.LevelBackup9
	withLevel9  = 10 // as 9, with the level core.LevelBackup10, and Meta.Plugin
	latest      = 11 // as 10, with a level of at least core.LevelBackup11
	fixedBytes  = 16
	sumBytes    = 4
	endBytes    = 4 + 8 + 8

	maxFields  = 64 << 10
	blockBytes = 64 << 10
)

// MaxNameBytes bounds the names of a machine and its plugin, and the version of a program.
const MaxNameBytes = 1 << 10

// ErrVersion is returned by NewReader for a file of an unknown version.
var ErrVersion = errors.New("backup: unknown version")

var (
	errCut    = errors.New("the file ends too early")
	errMagic  = errors.New("not a backup: it does not begin with " + magic)
	errSum    = errors.New("checksum mismatch")
	errFields = errors.New("invalid fields")
	errLength = errors.New("length mismatch")
	errBehind = errors.New("trailing bytes after the end")
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	ecma       = crc64.MakeTable(crc64.ECMA)
	little     = binary.LittleEndian
)

// Meta describes a backup.
type Meta struct {
	Cluster core.ClusterID
	Node    core.NodeID // the node that wrote the backup
	Group   core.GroupID
	Taken   int64  // by the node's clock, Unix ns
	Machine string // the label that the machine gives itself, such as "kv v1"
	Version string // of the program
	// Plugin is the machine plugin that has written the body; empty: unknown, as before version 10.
	// A machine with a Name is a script in any case.
	Plugin string
	// Name is the machine's name in the machine directory; empty: core.DefaultMachine. A file with
	// a name has a History.
	Name string
	// Replicas is the number that the machine should have; zero: unknown, as before version 6.
	Replicas uint8
	// History is the history of the state; ID zero: unknown, as in files of earlier versions.
	History core.History
	// Snapshot describes the body. Its Size and Checksum follow the body in the file.
	Snapshot core.SnapshotMeta
}

// head returns the beginning of the file, up to the checksum of the fields.
func (m Meta) head() ([]byte, error) {
	if max(len(m.Machine), len(m.Version), len(m.Plugin)) > MaxNameBytes {
		return nil, fmt.Errorf("backup: machine %d bytes, version %d, plugin %d: %w, limit %d",
			len(m.Machine), len(m.Version), len(m.Plugin), core.ErrTooLarge, MaxNameBytes)
	}
	if m.Name != "" && (m.History.ID == 0 || !isName(m.Name)) {
		return nil, fmt.Errorf("backup: cannot save machine %.80q: the source does not record the id "+
			"of the machine's history, or the name is invalid", m.Name)
	}
	if err := m.Snapshot.Membership.Check(); err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	m.Snapshot.Size, m.Snapshot.Checksum = 0, 0
	var fields []byte
	for _, v := range [...]uint64{
		uint64(m.Cluster), uint64(m.Node), uint64(m.Group), uint64(m.Taken),
	} {
		fields = little.AppendUint64(fields, v)
	}
	format := uint32(version)
	if h := m.History; h.ID != 0 {
		format = withHistory
		if m.Snapshot.Membership.Level != 0 {
			format = withLevel
		}
		fields = little.AppendUint64(little.AppendUint64(fields, uint64(h.ID)), uint64(h.After))
		fields = little.AppendUint64(fields, uint64(h.From))
	}
	texts := []string{m.Machine, m.Version}
	switch {
	case format == withLevel && m.Snapshot.Membership.Level >= core.LevelBackup11:
		format, texts = latest, append(texts, m.Name, m.Plugin)
	case format == withLevel && m.Snapshot.Membership.Level >= core.LevelBackup10:
		format, texts = withLevel9, append(texts, m.Name, m.Plugin)
	case format == withLevel && m.Snapshot.Membership.Level >= core.LevelBackup9:
		format, texts = withLevel8, append(texts, m.Name)
	case format == withLevel && m.Snapshot.Membership.Level >= core.LevelBackup8:
		format, texts = withLevel7, append(texts, m.Name)
	case format == withLevel && m.Snapshot.Membership.Level >= core.LevelBackup7:
		format, texts = withLevel6, append(texts, m.Name)
	case format == withLevel && m.Snapshot.Membership.Level >= core.LevelBackup6:
		format, texts = withLevel5, append(texts, m.Name)
	case format == withLevel && m.Snapshot.Membership.Level >= core.LevelBackup5:
		format, texts = withLevel4, append(texts, m.Name)
	case m.Name != "":
		format, texts = withName, append(texts, m.Name)
	}
	for _, s := range texts {
		fields = append(little.AppendUint16(fields, uint16(len(s))), s...)
	}
	if format >= withLevel5 {
		fields = append(fields, m.Replicas)
	}
	fields, _ = m.Snapshot.AppendBinary(fields) // the error is always nil
	head := little.AppendUint32([]byte(magic), format)
	return append(little.AppendUint32(head, uint32(len(fields))), fields...), nil
}

// isName reports whether Meta.Name has only the characters of the name of a machine.
func isName(s string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	return s != "" && len(s) <= MaxNameBytes && strings.Trim(s, allowed) == ""
}

// decodeMeta decodes the fields of a file in this format. It returns an error if src has more
// bytes.
func decodeMeta(src []byte, format uint32) (m Meta, err error) {
	words := 4
	if format >= withHistory {
		words = 7
	}
	if len(src) < 8*words {
		return m, errFields
	}
	word := func(i int) uint64 { return little.Uint64(src[8*i:]) }
	m = Meta{
		Cluster: core.ClusterID(word(0)), Node: core.NodeID(word(1)),
		Group: core.GroupID(word(2)), Taken: int64(word(3)),
	}
	if format >= withHistory {
		m.History = core.History{
			ID: core.HistoryID(word(4)), After: core.HistoryID(word(5)), From: core.Index(word(6)),
		}
		if m.History.ID == 0 {
			return m, errFields
		}
	}
	src = src[8*words:]
	texts := []*string{&m.Machine, &m.Version}
	if format >= withName {
		texts = append(texts, &m.Name)
	}
	if format >= withLevel9 {
		texts = append(texts, &m.Plugin)
	}
	for _, into := range texts {
		if len(src) < 2 {
			return m, errFields
		}
		n := int(little.Uint16(src))
		if src = src[2:]; n > MaxNameBytes || n > len(src) {
			return m, errFields
		}
		*into, src = string(src[:n]), src[n:]
	}
	if (format == withName || m.Name != "") && !isName(m.Name) {
		return m, errFields
	}
	if format >= withLevel5 && len(src) > 0 {
		m.Replicas, src = src[0], src[1:]
	}
	m.Snapshot, src, err = core.DecodeSnapshotMeta(src)
	if err == nil && (len(src) > 0 || m.Snapshot.Size != 0 || m.Snapshot.Checksum != 0) {
		err = errFields
	}
	return m, err
}
