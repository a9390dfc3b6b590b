package rules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// SettingHistory is what Settings has seen.
type SettingHistory struct {
	*History
	Orders []Order          // ascending; they do not overlap
	Puts   map[string][]Put // by machine, ascending
	End    Sight

	Original, Copy string // Copy was restored from a backup of Original after all else
}

// Order is a command of the operator: machine create or set. After an error it may still take
// effect, at any time.
type Order struct {
	Span
	Machine  string
	MaxSize  *int64
	Replicas int
	Err      error

	// After has all replicas at its end; nil: not known, or another command has moved them.
	After *Sight
}

// Words returns the arguments of raft-client for machine set.
func (o Order) Words() []string {
	words := []string{"machine", "set", o.Machine}
	if o.MaxSize != nil {
		words = append(words, "--max-size", fmt.Sprint(*o.MaxSize))
	}
	if o.Replicas != 0 {
		words = append(words, "--replicas", fmt.Sprint(o.Replicas))
	}
	return words
}

// Put writes a value of 32 to 255 bytes under a key of one byte. Without Bytes it is a deletion.
type Put struct {
	Span
	Key     string
	Bytes   int
	Failure *core.Failure
}

// Sight is the status of replicas at one instant.
type Sight struct {
	At        time.Time
	Directory *directory.Directory          // the newest that a node has
	Machines  map[string][]core.GroupStatus // those that are ready, and core.DefaultMachine
	Down      int                           // the members that do not run
	Unseen    int                           // those that run and do not answer
}

// Level returns the highest feature level that a replica of a machine has committed.
func (s Sight) Level(machine string) (level core.FeatureLevel) {
	for _, g := range s.Machines[machine] {
		if !g.Upgrading {
			level = max(level, g.FeatureLevel)
		}
	}
	return level
}

// Check compares the history with the rules.
func (h *SettingHistory) Check() []Verdict {
	return []Verdict{
		h.verdict("size limits", "A write fails, without a trace and on every replica, if and only if "+
			"it grows its machine beyond the size limit.", h.checkLimits),
		h.verdict("numbers of replicas", "A machine gets the number of replicas that was set, and has "+
			"it when the command succeeds.", h.checkReplicas),
	}
}

// possible returns the values that a setting of a machine can have during a span.
func possible[T any](h *SettingHistory, machine string, s Span, of func(Order) (T, bool)) []T {
	var certain, doubtful []T
	for _, o := range h.Orders {
		switch value, isSet := of(o); {
		case !isSet || o.Machine != machine || o.Begin.After(s.End):
		case o.Err != nil:
			doubtful = append(doubtful, value)
		case o.End.After(s.Begin):
			certain = append(certain, value)
		default:
			certain = []T{value}
		}
	}
	return append(certain, doubtful...)
}

func limitOf(o Order) (int64, bool)  { return *cmp.Or(o.MaxSize, new(int64)), o.MaxSize != nil }
func replicasOf(o Order) (int, bool) { return o.Replicas, o.Replicas != 0 }

func (h *SettingHistory) checkLimits(v *Verdict) {
	end := h.End
	for _, machine := range slices.Sorted(maps.Keys(h.Puts)) {
		size, replicas := h.checkPuts(v, machine), end.Machines[machine]
		limits := possible(h, machine, Span{end.At, end.At}, limitOf)
		if machine == h.Original {
			replicas = slices.Concat(replicas, end.Machines[h.Copy])
		}
		for _, g := range replicas {
			v.judge("replicas", g.Size == size && slices.Contains(limits, g.MaxSize) &&
				g.MaxSize == replicas[0].MaxSize, end.At,
				"a replica of %s has the size %d and the limit %d, want %d and the same one of %v", g.Name,
				g.Size, g.MaxSize, size, limits)
		}
	}
}

// checkPuts follows the size of a machine by the formula of the manual, and returns the last.
func (h *SettingHistory) checkPuts(v *Verdict, machine string) (size int64) {
	rows := map[string]int64{}
	for _, p := range h.Puts[machine] {
		var row int64
		if p.Bytes > 0 {
			row = 96 + 2 + 2 + int64(p.Bytes) // key and value have heads of 1 and 2 bytes
		}
		next, limits := size+row-rows[p.Key], possible(h, machine, p.Span, limitOf)
		fits := func(limit int64) bool { return limit == 0 || next <= max(limit, size) }
		if f := p.Failure; f != nil {
			v.judge("refusals", slices.ContainsFunc(limits, func(n int64) bool { return !fits(n) }) &&
				f.Code == "machine-full" && strings.Contains(f.Message, "machine set "+machine+" --max-size"),
				p.End, "%s does not go from %d to %d bytes under the limits %v: %v", machine, size, next,
				limits, f)
			continue
		}
		kind := "writes"
		if !slices.ContainsFunc(limits, func(limit int64) bool { return limit == 0 || size <= limit }) {
			kind = "writes above the limit"
		}
		v.judge(kind, slices.ContainsFunc(limits, fits), p.End,
			"%s goes from %d to %d bytes under the limits %v", machine, size, next, limits)
		size, rows[p.Key] = next, row
	}
	return size
}

// voters returns the number of voters according to the replica with the newest log.
func voters(replicas []core.GroupStatus) (n int) {
	if len(replicas) == 0 {
		return 0
	}
	newest := slices.MaxFunc(replicas, func(a, b core.GroupStatus) int {
		return cmp.Or(cmp.Compare(a.CommitIndex, b.CommitIndex), cmp.Compare(a.LastIndex, b.LastIndex))
	})
	for _, m := range newest.Members {
		if m.Role == "voter" {
			n++
		}
	}
	return n
}

func (h *SettingHistory) checkReplicas(v *Verdict) {
	isDoubtful := map[string]bool{} // an order that has failed may be under way
	for _, o := range h.Orders {
		if o.Replicas != 0 && o.Err == nil && o.After != nil && !isDoubtful[o.Machine] {
			got := voters(o.After.Machines[o.Machine])
			v.judge("commands", got == o.Replicas, o.End, "%s has %d voters, want %d", o.Machine, got,
				o.Replicas)
		}
		if o.Replicas != 0 {
			isDoubtful[o.Machine] = o.Err != nil
		}
	}
	end := h.End
	for _, machine := range slices.Sorted(maps.Keys(h.Puts)) {
		replicas, want := end.Machines[machine], possible(h, machine, Span{end.At, end.At}, replicasOf)
		v.judge("machines", voters(replicas) == len(replicas) && slices.Contains(want, len(replicas)),
			end.At, "%s has %d replicas and %d voters, want one of %v", machine, len(replicas),
			voters(replicas), want)
	}
}
