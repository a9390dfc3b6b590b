package requests

import (
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// MaxMarks is the number of topics beyond which any event ends a wait. It keeps the message of the
// failure short.
const MaxMarks = 64

// ConditionOf formats a wait as its milliseconds, a blank, and the marks of its topics.
func ConditionOf(w *batch.Wait) string {
	var marks []string
	if len(w.Topics) <= MaxMarks {
		for _, topic := range w.Topics {
			marks = append(marks, MarkOf(topic))
		}
	}
	return fmt.Sprint(w.MS, " ", strings.Join(marks, ","))
}

// MarkOf returns the checksum of a topic. A collision costs one more call of the command.
func MarkOf(topic string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(script.Raw(topic)))
}
