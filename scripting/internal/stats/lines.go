package stats

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// keptBytes bounds the printed lines of a replica, its errors, and those of malformed input.
	keptBytes = 64 << 10
	// lineBytes is counted for each line, beside its texts.
	lineBytes = 192
)

// Line is a line that a script has printed, the error of a crash, or the failure of a timer or a
// library. Its JSON form is stable.
type Line struct {
	Time      time.Time   `json:"time"`
	Index     core.Index  `json:"index,omitempty"`  // of the entry; zero: a query
	Number    int         `json:"number,omitempty"` // within the entry, from 1
	Node      core.NodeID `json:"node,omitempty"`   // where the query ran
	Function  string      `json:"function"`
	Kind      Kind        `json:"kind"`
	Code      string      `json:"code,omitempty"`  // of a failure; empty: a printed line
	Place     string      `json:"place,omitempty"` // file:line
	Text      string      `json:"text"`
	Traceback []string    `json:"traceback,omitempty"` // the innermost call first

	sequence    uint64 // the order in which its replica has recorded it
	isMalformed bool   // see Counter.Malformed
}

func (l *Line) size() int {
	n := lineBytes + len(l.Place) + len(l.Text)
	for _, call := range l.Traceback {
		n += len(call)
	}
	return n
}

// lines holds the newest lines of a replica. Neither printed lines nor malformed input, which
// anyone can send, displace other errors.
type lines struct {
	printed, malformed, errors queue

	sequence uint64 // of the newest line

	lostIndex    core.Index // the newest entry of which a line may be missing
	lostSequence uint64     // the same for queries
}

type queue struct {
	lines []*Line
	bytes int
}

func (l *lines) add(line *Line) {
	q := &l.printed
	if line.isMalformed {
		q = &l.malformed
	} else if line.Code != "" {
		q = &l.errors
	}
	l.sequence++
	line.sequence = l.sequence
	q.lines, q.bytes = append(q.lines, line), q.bytes+line.size()
	for q.bytes > keptBytes {
		oldest := q.lines[0]
		q.lines[0], q.lines, q.bytes = nil, q.lines[1:], q.bytes-oldest.size()
		l.lostIndex = max(l.lostIndex, oldest.Index)
		if oldest.Index == 0 {
			l.lostSequence = max(l.lostSequence, oldest.sequence)
		}
	}
}

// lose records that a line of an entry was dropped, or one of a query if the index is zero.
func (l *lines) lose(index core.Index) {
	l.lostIndex = max(l.lostIndex, index)
	if index == 0 {
		l.sequence++
		l.lostSequence = l.sequence
	}
}

// ReplicaLog has the lines of one replica after a cursor.
type ReplicaLog struct {
	Node     core.NodeID `json:"node"`
	Lines    []Line      `json:"lines"`
	Through  core.Index  `json:"through"`  // it has applied the entries up to this one
	Sequence uint64      `json:"sequence"` // where the next lines of its queries begin

	LacksLogged  bool `json:"lacks_logged"` // lines of entries after the cursor may be missing
	LacksQueries bool `json:"lacks_queries"`
}

// Log returns the lines after a cursor: the newest ones, and the last error of each function. node
// is the one that has this replica.
func (r *Recorder) Log(node core.NodeID, after Cursor) ReplicaLog {
	r.mu.Lock()
	defer r.mu.Unlock()
	sequence := after.Sequences[node]
	if sequence > r.lines.sequence { // the node has restarted with an earlier time
		sequence = 0
	}
	log := ReplicaLog{
		Node: node, Through: r.through, Sequence: r.lines.sequence,
		LacksLogged: r.lines.lostIndex > after.Index, LacksQueries: r.lines.lostSequence > sequence,
	}
	all := slices.Concat(r.lines.printed.lines, r.lines.malformed.lines, r.lines.errors.lines)
	for _, w := range r.rows {
		if w.lastError != nil {
			all = append(all, w.lastError)
		}
	}
	slices.SortFunc(all, func(a, b *Line) int { return cmp.Compare(a.sequence, b.sequence) })
	for _, kept := range slices.Compact(all) {
		if line := *kept; line.Index > after.Index {
			log.Lines = append(log.Lines, line)
		} else {
			line.Node = node
			if line.Index == 0 && line.sequence > sequence {
				log.Lines = append(log.Lines, line)
			}
		}
	}
	return log
}

// Log has the lines of a machine in the whole cluster. Its JSON form is stable.
type Log struct {
	Lines   []Line   `json:"lines"`             // oldest first
	Cursor  string   `json:"cursor"`            // for the lines that follow
	IsLost  bool     `json:"lost,omitempty"`    // lines after the given cursor may be missing
	Missing []Source `json:"missing,omitempty"` // the replicas that have not answered
}

// CombineLogs returns the lines of replicas, those of an entry once. It leaves the entries that the
// first replica has not applied to the next cursor. There is at least one replica.
func CombineLogs(replicas []ReplicaLog, missing []Source, after Cursor) Log {
	next := Cursor{after.History, max(after.Index, replicas[0].Through), map[core.NodeID]uint64{}}
	for _, s := range missing {
		next.Sequences[s.Node] = after.Sequences[s.Node]
	}
	log := Log{Lines: []Line{}, Missing: slices.Clone(missing)}
	lacksLogged := true
	seen := map[[2]uint64]bool{}
	for _, r := range replicas {
		next.Sequences[r.Node] = r.Sequence
		lacksLogged = lacksLogged && (r.LacksLogged || r.Through < replicas[0].Through)
		log.IsLost = log.IsLost || r.LacksQueries
		for _, line := range r.Lines {
			id := [2]uint64{uint64(line.Index), uint64(line.Number)}
			if line.Index == 0 || line.Index <= next.Index && !seen[id] {
				log.Lines, seen[id] = append(log.Lines, line), true
			}
		}
	}
	slices.SortStableFunc(log.Lines, func(a, b Line) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Index, b.Index), a.Number-b.Number)
	})
	sortSources(log.Missing)
	log.Cursor, log.IsLost = next.String(), (log.IsLost || lacksLogged) && after.Sequences != nil
	return log
}
