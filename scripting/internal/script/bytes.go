package script

import (
	"fmt"
	"unsafe"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Text converts bytes to a string without a copy. The bytes must not change while it is used;
// entries are read-only.
func Text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Raw converts a string to bytes without a copy. They are read-only.
func Raw(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// The bytes that tables and effects are charged against the memory limit.
const (
	TableCost = 64
	ArrayCost = 16  // per element, nil ones included
	PairCost  = 160 // per key
	TimerCost = 256 // per timer or event
)

// Errors about values that are too large.
var (
	ErrDepth = fmt.Errorf("tables nest deeper than %d", value.MaxDepth)
	ErrSize  = fmt.Errorf("%w", SizeError(value.MaxSize))
)

// SizeError is the error for a value beyond so many bytes.
type SizeError int

// Error implements error.
func (e SizeError) Error() string { return fmt.Sprintf("more than %d bytes", int(e)) }
