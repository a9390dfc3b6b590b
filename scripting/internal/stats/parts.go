package stats

import (
	"encoding/json"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Part returns the Replica or the ReplicaLog for reserved.Stats or reserved.Logs in JSON, which is
// sent between nodes; and the last entry that it covers.
func (r *Recorder) Part(
	node core.NodeID, history core.HistoryID, query, argument string,
) ([]byte, core.Index, error) {
	if query == reserved.Stats {
		part := r.Report(argument)
		part.Node = node
		text, err := json.Marshal(part)
		return text, part.Through, err
	}
	after, err := cursorIn(history, argument)
	if err != nil {
		return nil, 0, err
	}
	part := r.Log(node, after)
	text, err := json.Marshal(part)
	return text, part.Through, err
}

// CombineParts is Combine or CombineLogs for results of Part, and returns JSON.
func CombineParts(
	history core.HistoryID, query, argument string, parts [][]byte, missing map[core.NodeID]string,
) ([]byte, error) {
	var sources []Source
	for node, why := range missing {
		sources = append(sources, Source{Node: node, Error: why})
	}
	if query == reserved.Stats {
		replicas, err := decodeAll[Replica](parts)
		if err != nil {
			return nil, err
		}
		return json.Marshal(Combine(replicas, sources))
	}
	after, err := cursorIn(history, argument)
	if err != nil {
		return nil, err
	}
	logs, err := decodeAll[ReplicaLog](parts)
	if err != nil {
		return nil, err
	}
	return json.Marshal(CombineLogs(logs, sources, after))
}

func decodeAll[T any](parts [][]byte) ([]T, error) {
	all := make([]T, max(len(parts), 1))
	for i, part := range parts {
		if err := json.Unmarshal(part, &all[i]); err != nil {
			return nil, fmt.Errorf("decode the statistics of a replica: %w", err)
		}
	}
	return all, nil
}

// cursorIn reads a cursor. One of another history is before all lines.
func cursorIn(history core.HistoryID, text string) (Cursor, error) {
	c, err := ParseCursor(text)
	if err != nil {
		return c, &core.Failure{Code: "bad_arguments", Message: err.Error()}
	}
	if history != 0 && c.History != history {
		c = Cursor{History: history}
	}
	return c, nil
}
