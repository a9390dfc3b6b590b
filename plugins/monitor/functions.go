package monitor

import (
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The limits on the sets of labels of the metrics of functions. A machine's further functions are
// summed up as scripting.OtherCommands. A function keeps its labels for as long as it has
// statistics, so that no calls move from one counter to another.
const (
	maxLabelled          = 500 // pairs of function and kind on a node
	maxLabelledOfMachine = 100
)

// functions holds the metrics of the functions of all machines of a node.
type functions struct {
	mu       sync.Mutex
	machines map[core.GroupID]*labelledMachine
	labelled int // the sum of len(labelled) over machines
}

type labelledMachine struct {
	recorder scripting.Recorder
	labelled map[functionKey]bool
	folded   map[functionKey]bool // those that count as scripting.OtherCommands
}

type functionKey struct {
	name string
	kind string
}

func (fs *functions) add(g core.GroupID, r scripting.Recorder) {
	fs.remove(g)
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.machines == nil {
		fs.machines = map[core.GroupID]*labelledMachine{}
	}
	fs.machines[g] = &labelledMachine{recorder: r}
}

func (fs *functions) remove(g core.GroupID) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if m := fs.machines[g]; m != nil {
		fs.labelled -= len(m.labelled)
		delete(fs.machines, g)
	}
}

// collect adds the metrics of the machines that have a name.
func (fs *functions) collect(s scrape, nameOf func(core.GroupID) string) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	seen := map[string]bool{"": true} // a name may pass to another group during a scrape
	for _, g := range slices.Sorted(maps.Keys(fs.machines)) {
		name, m := nameOf(g), fs.machines[g]
		if seen[name] {
			continue
		}
		seen[name] = true
		for _, f := range fs.label(m, m.recorder.Functions()) {
			s.function(name, f)
		}
		for _, c := range m.recorder.Crashing() {
			s.put("function_crashing", 1, name, c.Name, c.Kind)
		}
	}
}

// label returns the functions of a machine under the names that they have in the metrics.
func (fs *functions) label(
	m *labelledMachine, all []scripting.FunctionStatistics,
) map[functionKey]*scripting.FunctionStatistics {
	labelled, folded := map[functionKey]bool{}, map[functionKey]bool{}
	for i := range all {
		if k := (functionKey{all[i].Name, string(all[i].Kind)}); m.labelled[k] {
			labelled[k] = true
		}
	}
	fs.labelled -= len(m.labelled)
	sums := map[functionKey]*scripting.FunctionStatistics{}
	for i := range all {
		k := functionKey{all[i].Name, string(all[i].Kind)}
		hasRoom := len(labelled) < maxLabelledOfMachine && fs.labelled+len(labelled) < maxLabelled
		if k.name != scripting.OtherCommands && (labelled[k] || hasRoom && !m.folded[k]) {
			labelled[k] = true
		} else {
			folded[k], k.name = true, scripting.OtherCommands
		}
		if sums[k] == nil {
			sums[k] = &scripting.FunctionStatistics{Name: k.name, Kind: all[i].Kind}
		}
		sums[k].Add(&all[i])
	}
	m.labelled, m.folded, fs.labelled = labelled, folded, fs.labelled+len(labelled)
	return sums
}

func (s scrape) function(machine string, f *scripting.FunctionStatistics) {
	labels := []string{machine, f.Name, string(f.Kind)}
	s.put("function_calls_total", float64(f.Calls), labels...)
	s.put("function_crashes_total", float64(f.Crashes), labels...)
	s.put("function_steps_total", float64(f.Steps), labels...)
	for code, n := range f.Codes {
		s.put("function_refusals_total", float64(n), append(labels, code)...)
	}
	buckets, total := map[float64]uint64{}, uint64(0)
	for i, n := range f.Latency.Counts {
		total += n
		if i%3 == 2 && i < len(f.Latency.Counts)-1 { // 4 µs to 1 s
			buckets[f.Latency.Bound(i).Seconds()] = total
		}
	}
	s <- prometheus.MustNewConstHistogram(defined("function_duration_seconds").desc, total,
		float64(f.Latency.NS)/1e9, buckets, labels...)
}
