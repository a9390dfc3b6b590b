package reserved

import (
	"bytes"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A command that brings a script lists the libraries that the script may load, besides the built-in
// ones. The list is a further, last argument of Install, Push or Prepare: an array of 1 to
// MaxLibraries arrays of name, version and hash. So the log, and not the program of a node, decides
// whether a script loads.

// MaxLibraries is the number of libraries that a script may load.
const MaxLibraries = 32

// maxLibraryText bounds the name and the hash of a library, in bytes.
const maxLibraryText = 64

// AppendLibraries appends a list of libraries.
func AppendLibraries(dst []byte, list []core.LibraryStatus) []byte {
	dst = value.AppendArray(dst, len(list))
	for _, l := range list {
		dst = value.AppendString(value.AppendArray(dst, 3), l.Name)
		dst = value.AppendString(value.AppendNumber(dst, float64(l.Version)), l.Hash)
	}
	return dst
}

// ReadLibraries decodes what AppendLibraries has appended. It returns nil for anything else.
func ReadLibraries(data []byte) []core.LibraryStatus {
	r := value.NewReader(data)
	head, err := r.Next()
	if err != nil || head.Kind != value.Array || head.Len > MaxLibraries {
		return nil
	}
	var list []core.LibraryStatus
	for range head.Len {
		r.Array()
		name, _ := r.Text()
		version, _ := r.Number()
		hash, _ := r.Text()
		if !(version >= 1 && version < 1<<31) || max(len(name), len(hash)) > maxLibraryText {
			return nil
		}
		list = append(list,
			core.LibraryStatus{Name: string(name), Version: int(version), Hash: string(hash)})
	}
	if !bytes.Equal(data, AppendLibraries(nil, list)) {
		return nil
	}
	return list
}

// WithLibraries adds a list of libraries, unless it is empty, to a command with fewer than 14
// arguments in canonical form. It changes the command in place.
func WithLibraries(command []byte, list []core.LibraryStatus) []byte {
	if len(list) == 0 {
		return command
	}
	command[0]++
	return AppendLibraries(command, list)
}

// CutLibraries undoes WithLibraries, on a copy. It returns other commands as they are.
func CutLibraries(command []byte) (rest []byte, list []core.LibraryStatus) {
	r := value.NewReader(command)
	n, _ := r.Array()
	name, _ := r.Text()
	if n < 2 || string(name) != Install && string(name) != Push && string(name) != Prepare {
		return command, nil
	}
	for range n - 2 {
		if r.Skip() != nil {
			return command, nil
		}
	}
	if list = ReadLibraries(command[r.Pos():]); list == nil {
		return command, nil
	}
	return slices.Concat([]byte{msgpack.CodeFixArray + byte(n-1)}, command[1:r.Pos()]), list
}

// LoadsPrevious reports whether a command loads the script before the running one: a Rollback, or a
// Prepare without a text.
func LoadsPrevious(command []byte) bool {
	r := value.NewReader(command)
	if head, err := r.Next(); err != nil || head.Kind != value.Array {
		return false
	}
	name, _ := r.Next()
	if string(name.Bytes) != Prepare {
		return string(name.Bytes) == Rollback
	}
	if r.Skip() != nil {
		return false
	}
	text, _ := r.Next()
	return len(text.Bytes) == 0
}
