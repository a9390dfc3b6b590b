package stats

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// maxCursor is the length of a cursor in bytes.
const maxCursor = 4 << 10

// Cursor is a position in the lines of a machine. The zero value is before all.
type Cursor struct {
	History   core.HistoryID
	Index     core.Index             // the last entry whose lines were read
	Sequences map[core.NodeID]uint64 // see ReplicaLog.Sequence
}

// String returns numbers with dots between them: the history, the index, and each node with its
// sequence.
func (c Cursor) String() string {
	text := fmt.Appendf(nil, "%d.%d", uint64(c.History), uint64(c.Index))
	for _, node := range slices.Sorted(maps.Keys(c.Sequences)) {
		text = fmt.Appendf(text, ".%d.%d", uint64(node), c.Sequences[node])
	}
	return string(text)
}

// ParseCursor reads the result of Cursor.String. An empty text is the zero value.
func ParseCursor(text string) (Cursor, error) {
	if text == "" {
		return Cursor{}, nil
	}
	malformed := fmt.Errorf("%.40q is not the cursor of an earlier answer", text)
	if len(text) > maxCursor || strings.Count(text, ".")%2 == 0 {
		return Cursor{}, malformed
	}
	var numbers []uint64
	for field := range strings.SplitSeq(text, ".") {
		n, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return Cursor{}, malformed
		}
		numbers = append(numbers, n)
	}
	c := Cursor{core.HistoryID(numbers[0]), core.Index(numbers[1]), map[core.NodeID]uint64{}}
	for pair := range slices.Chunk(numbers[2:], 2) {
		c.Sequences[core.NodeID(pair[0])] = pair[1]
	}
	return c, nil
}
