package stats

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Function counts the calls of one kind to a function. Its JSON form is stable.
type Function struct {
	Name       string            `json:"name"`
	Kind       Kind              `json:"kind"`
	Calls      uint64            `json:"calls"` // including refusals and crashes
	Refusals   uint64            `json:"refusals"`
	Codes      map[string]uint64 `json:"codes,omitempty"` // of the refusals
	Crashes    uint64            `json:"crashes"`
	IsCrashing bool              `json:"crashing"` // it keeps crashing
	Steps      uint64            `json:"steps"`
	MaxSteps   uint64            `json:"max_steps"`
	Latency    Latency           `json:"latency"`
	MedianNS   uint64            `json:"p50_ns"` // set by Add, like P99NS
	P99NS      uint64            `json:"p99_ns"`
}

func (f *Function) refuse(code string, n uint64) {
	if f.Codes == nil {
		f.Codes = map[string]uint64{}
	}
	if f.Codes[code] == 0 && len(f.Codes) >= maxCodes {
		code = Other
	}
	f.Codes[code] += n
	f.Refusals += n
}

// Add adds the calls of another function, or of another replica.
func (f *Function) Add(other *Function) {
	f.Calls, f.Crashes = f.Calls+other.Calls, f.Crashes+other.Crashes
	f.Steps, f.MaxSteps = f.Steps+other.Steps, max(f.MaxSteps, other.MaxSteps)
	f.IsCrashing = f.IsCrashing || other.IsCrashing
	for _, code := range slices.Sorted(maps.Keys(other.Codes)) {
		f.refuse(code, other.Codes[code])
	}
	f.Latency.merge(&other.Latency)
	f.MedianNS, f.P99NS = f.Latency.quantile(0.5), f.Latency.quantile(0.99)
}

func sortFunctions(list []Function) {
	slices.SortFunc(list, func(a, b Function) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
}

// Replica is what one replica has counted.
type Replica struct {
	Node      core.NodeID `json:"node"`
	Started   time.Time   `json:"started"`        // it has counted queries since then
	From      core.Index  `json:"from"`           // the first entry that it has counted
	Since     time.Time   `json:"since,omitzero"` // the time of that entry
	Through   core.Index  `json:"through"`        // the last one
	Functions []Function  `json:"functions"`
	Logged    []Point     `json:"logged"`
	Queries   []Point     `json:"queries"`
}

// Report has the calls of a machine in the whole cluster. Its JSON form is stable.
type Report struct {
	Functions []Function `json:"functions"` // by name and kind
	Timeline  []Point    `json:"timeline"`  // the periods with calls, oldest first
	Time      time.Time  `json:"time"`      // when the report was made

	// The calls of logged kinds are those that Node has applied, from the entry at From on.
	Node  core.NodeID `json:"node"`
	From  core.Index  `json:"from_index"`
	Since time.Time   `json:"since,omitzero"` // the time of that entry

	Replicas []Source `json:"replicas"` // by node
}

// Source is a replica that was asked.
type Source struct {
	Node    core.NodeID `json:"node"`
	Started time.Time   `json:"started,omitzero"` // it has counted queries since then
	Error   string      `json:"error,omitempty"`  // why its queries are missing
}

// Combine returns the sum of the queries of replicas, and the logged calls of the one that has
// counted the longest, unless that is behind the first. There is at least one replica.
func Combine(replicas []Replica, missing []Source) Report {
	longest := &replicas[0]
	for i := range replicas {
		if r := &replicas[i]; r.From < longest.From && r.Through >= replicas[0].Through {
			longest = r
		}
	}
	report := Report{
		Functions: []Function{}, Timeline: addPoints([]Point{}, longest.Logged), Time: time.Now().UTC(),
		Node: longest.Node, From: longest.From, Since: longest.Since, Replicas: slices.Clone(missing),
	}
	at := map[key]int{}
	for i := range replicas {
		r := &replicas[i]
		report.Replicas = append(report.Replicas, Source{Node: r.Node, Started: r.Started})
		report.Timeline = addPoints(report.Timeline, r.Queries)
		for _, f := range r.Functions {
			if f.Kind.IsLogged() && r != longest {
				continue
			}
			k := key{f.Name, f.Kind}
			if _, ok := at[k]; !ok {
				at[k] = len(report.Functions)
				report.Functions = append(report.Functions, Function{Name: f.Name, Kind: f.Kind})
			}
			report.Functions[at[k]].Add(&f)
		}
	}
	sortFunctions(report.Functions)
	sortSources(report.Replicas)
	return report
}

func sortSources(list []Source) {
	slices.SortFunc(list, func(a, b Source) int { return cmp.Compare(a.Node, b.Node) })
}
