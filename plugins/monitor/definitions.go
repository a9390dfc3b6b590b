package monitor

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// prefix begins the name of each metric.
const prefix = "tidelock_"

// The types of metrics.
const (
	counter   = "counter"
	gauge     = "gauge"
	histogram = "histogram"
)

// definition describes a metric. No client can choose the value of a label, unless it may create
// machines, or a script makes it the code of a failure.
type definition struct {
	name   string // without prefix
	kind   string
	labels string // separated by spaces
	help   string
}

//go:generate go test . -run TestManualListsAllMetrics -rewrite

// definitions are all metrics, and the source of the lists in docs/reference/metrics.md.
var definitions = []definition{
	{"build_info", gauge, "version go_version", "Always 1."},
	{"requests_total", counter, "kind",
		"Requests received, including those repeated while there is no leader. " +
			"The kind is command, query or other."},
	{"request_duration_seconds", histogram, "kind",
		"Time from a decoded request to its reply, sampled."},
	{"sampled_requests_total", counter, "kind outcome",
		"Outcomes of the sampled requests: ok, failed (in the machine), denied, busy, " +
			"not_leader, unknown or error."},
	{"client_connections", gauge, "", "Open client connections, on the port with the most."},
	{"client_connections_limit", gauge, "", "Connection limit of a port."},
	{"route_connections", gauge, "", "Open connections of the port for routes."},
	{"route_connections_limit", gauge, "", "Connection limit of the port for routes."},
	{"route_evictions_total", counter, "state",
		"Connections that the full port for routes closed for new ones: idle or active."},
	{"route_overload_total", counter, "limit",
		"Requests for routes that were refused as too many: by rate, share or connections."},
	{"route_responses_total", counter, "machine route status",
		"Responses to requests that matched a route, by its pattern and 2xx to 5xx."},
	{"route_refusals_total", counter, "code",
		"Requests for routes that the node answered in place of the script."},
	{"trace_spans_total", counter, "result", "Spans that were sent to the collector, or failed."},

	{"node_info", gauge, "node cluster_name", "Always 1; a gateway has none."},
	{"is_leader", gauge, "", "1 if this node leads."},
	{"has_leader", gauge, "", "1 if this node knows a leader."},
	{"term", gauge, "", "Current term."},
	{"leader_changes_total", counter, "", "Terms whose leader this node has seen."},
	{"members", gauge, "role", "Members of the cluster."},
	{"quarantined", gauge, "", "1 if the state of this node differs from the majority's."},
	{"peer_up", gauge, "peer", "1 if the peer answers; on the leader only."},
	{"peer_lag_entries", gauge, "peer",
		"Entries that the peer has not acknowledged; on the leader only."},

	{"write_stage_duration_seconds", histogram, "stage",
		"Duration of each stage of a write to any machine. In order: queue (until the leader " +
			"appends it; of the machine default only), disk_wait, disk (until it is synced), " +
			"commit (until a majority has it), apply_wait, apply."},
	{"last_index", gauge, "", "Index of the newest entry of the log."},
	{"commit_index", gauge, "", "Index of the newest committed entry."},
	{"applied_index", gauge, "", "Index of the newest applied entry."},
	{"log_entries", gauge, "", "Entries in the log."},
	{"applied_entries_total", counter, "", "Entries applied."},

	{"queue_length", gauge, "queue",
		"Elements in a queue: requests, messages, forwards, uncommitted, unapplied, reads or queries."},
	{"queue_length_limit", gauge, "queue", "Limit of the elements in a queue."},
	{"queue_bytes", gauge, "queue", "Bytes in a queue."},
	{"queue_limit_bytes", gauge, "queue", "Limit of the bytes in a queue."},
	{"refused_messages_total", counter, "", "Peer messages dropped because a queue was full."},

	{"disk_state", gauge, "state", "1 for the state of the disk: ok, hung or full."},
	{"disk_writes_total", counter, "", "Synced writes to the log."},
	{"disk_written_entries_total", counter, "", "Entries in the synced writes to the log."},
	{"disk_pending_seconds", gauge, "", "Age of the write in progress."},
	{"disk_free_bytes", gauge, "", "Free space in the file system of the data; Linux only."},
	{"disk_size_bytes", gauge, "", "Size of the file system of the data; Linux only."},
	{"disk_reserve_bytes", gauge, "", "Free space that large machines must leave; Linux only."},
	{"disk_used_bytes", gauge, "", "Size of the snapshot and of the log after it."},
	{"growth_refused", gauge, "", "1 if the machine cannot grow for lack of disk or memory."},
	{"memory_used_bytes", gauge, "", "Memory in use, without garbage and requests of clients."},
	{"memory_gap_bytes", gauge, "", "Memory of deleted and replaced rows that is not freed yet."},
	{"memory_limit_bytes", gauge, "", "Memory limit, less what other processes hold; Linux only."},
	{"memory_soft_limit_bytes", gauge, "", "GOMEMLIMIT, if it is set."},

	{"file_checks_total", counter, "", "Checks of the node's files that have ended."},
	{"file_check_age_seconds", gauge, "", "Time since the last check ended, or the node started."},
	{"file_check_incomplete", gauge, "", "1 if the last check has left files out."},
	{"file_damage_total", counter, "event", "Cases of damage that were found, or repaired."},
	{"files_damaged", gauge, "", "Cases of damage that are not repaired."},

	{"snapshot_index", gauge, "", "Index of the newest snapshot."},
	{"snapshot_size_bytes", gauge, "", "Size of the newest snapshot taken since the start."},
	{"snapshots_total", counter, "event",
		"Snapshots taken, failed, sent to a peer, or restored from one."},
	{"snapshot_seconds_total", counter, "", "Time spent on the snapshots taken, with pauses."},
	{"snapshot_failing", gauge, "", "1 if the newest attempt to take a snapshot has failed."},

	{"sessions", gauge, "", "Client sessions, of the machine with the most."},
	{"sessions_limit", gauge, "", "Session limit; beyond it, sessions are evicted."},
	{"idempotency_keys", gauge, "", "Remembered idempotency keys, of the machine with the most."},
	{"idempotency_keys_limit", gauge, "", "Limit beyond which new idempotency keys are refused."},
	{"kept_bytes", gauge, "table", "Size of the idempotency keys or the sessions of all machines."},

	{"script_commands_total", counter, "command", "Calls of a Lua command."},
	{"script_command_failures_total", counter, "command",
		"Calls that failed and were rolled back."},
	{"script_command_steps", histogram, "command", "Steps of each call."},
	{"script_command_memory_bytes", histogram, "command", "Memory allocated by each call."},
	{"script_command_max_steps", gauge, "command", "Most steps of one call since the start."},
	{"script_command_max_memory_bytes", gauge, "command",
		"Most memory of one call since the start."},
	{"function_calls_total", counter, "machine function kind",
		"Calls that this replica has run, except in a replay."},
	{"function_refusals_total", counter, "machine function kind code",
		"Calls that the script refused, as with fail; not script errors."},
	{"function_crashes_total", counter, "machine function kind",
		"Script errors: calls that ended with the code error or limit."},
	{"function_steps_total", counter, "machine function kind", "Steps of the calls of a function."},
	{"function_duration_seconds", histogram, "machine function kind",
		"Time of a call in the machine, from a sample."},
	{"function_crashing", gauge, "machine function kind",
		"1 for a function that keeps failing with script errors; absent otherwise."},
	{"timers_held", gauge, "machine", "Timers that have failed, and are held."},
	{"schedule_runs_given_up", gauge, "machine",
		"Failed runs beyond the limit of held runs, until their reports are dropped."},
	{"schedule_times_skipped", gauge, "machine",
		"Skipped times of schedules, until their reports are dropped."},
	{"script_steps_limit", gauge, "", "Steps that a call may take."},
	{"script_memory_limit_bytes", gauge, "", "Memory that a call may allocate."},

	{"certificate_expiry_timestamp_seconds", gauge, "file use",
		"When the first certificate of a file expires."},
	{"certificate_valid", gauge, "file use",
		"1 if the file can be used now, for peers or clients."},
	{"issuer_keys", gauge, "issuer", "Keys with which this node checks the tokens of end users."},
	{"issuer_failing_seconds", gauge, "issuer",
		"How long fetching the keys of the issuer has been failing; else 0."},
	{"backup_last_success_timestamp_seconds", gauge, "",
		"Time of the newest verified backup; 0 if there is none."},
	{"backup_interval_seconds", gauge, "", "Time between scheduled backups."},
	{"backup_size_bytes", gauge, "", "Size of the newest verified backup."},
	{"backup_failures_total", counter, "", "Failed attempts of this node to make a backup."},
	{"backup_lost", gauge, "machine", "1 if a backup that this node has seen is gone, unpruned."},

	{"machines", gauge, "state", "Machines other than the default one: creating, ready or dropped."},
	{"moves_pending", gauge, "", "Moves of replicas that are planned or under way."},
	{"replicas", gauge, "", "Replicas on this node, other than the default machine's."},
	{"unknown_replicas", gauge, "", "Replicas here whose group is not in the directory."},
	{"machine_requests_total", counter, "machine kind", "Requests that this node has received."},
	{"machine_is_leader", gauge, "machine", "1 if this replica leads."},
	{"machine_has_leader", gauge, "machine", "1 if this replica knows a leader."},
	{"machine_failing", gauge, "machine",
		"1 if this replica is not open, is quarantined, or cannot take snapshots."},
	{"machine_term", gauge, "machine", "Current term."},
	{"machine_commit_index", gauge, "machine", "Index of the newest committed entry."},
	{"machine_applied_index", gauge, "machine", "Index of the newest applied entry."},
	{"machine_log_entries", gauge, "machine", "Entries in the log."},
	{"machine_disk_used_bytes", gauge, "machine", "Size of the snapshot and of the log after it."},
	{"machine_growth_refused", gauge, "machine", "1 if it cannot grow for lack of disk or memory."},
	{"machine_voters_down", gauge, "machine", "Voters down or not counted; on the leader only."},
	{"machine_lag_entries", gauge, "machine",
		"Entries that the slowest voter lacks; on the leader only."},
	{"machine_script_commands_total", counter, "machine", "Calls of all commands."},
	{"machine_script_command_failures_total", counter, "machine", "Calls that failed."},
	{"machine_script_limit_ratio", gauge, "machine",
		"Highest share of its steps or memory that a call has used."},
	{"machine_backup_last_success_timestamp_seconds", gauge, "machine",
		"Time of the newest verified backup; 0 if there is none."},
}

// durationBuckets are the upper bounds of histograms of durations, in seconds.
var durationBuckets = []float64{
	25e-6, 50e-6, 100e-6, 250e-6, 500e-6, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10,
}

// defined returns the definition of a metric, which must exist.
func defined(name string) described { return byName[name] }

// described is a definition with its descriptor, which is too expensive to make for each value.
type described struct {
	definition
	desc *prometheus.Desc
}

var byName = func() map[string]described {
	all := map[string]described{}
	for _, d := range definitions {
		desc := prometheus.NewDesc(prefix+d.name, d.help, strings.Fields(d.labels), nil)
		all[d.name] = described{d, desc}
	}
	return all
}()

// counter registers a counter.
func (m *Monitor) counter(name string) *prometheus.CounterVec {
	d := defined(name)
	opts := prometheus.CounterOpts{Name: prefix + name, Help: d.help}
	v := prometheus.NewCounterVec(opts, strings.Fields(d.labels))
	m.register(v)
	return v
}

// histogram registers a histogram of durations.
func (m *Monitor) histogram(name string) *prometheus.HistogramVec {
	d := defined(name)
	opts := prometheus.HistogramOpts{Name: prefix + name, Help: d.help, Buckets: durationBuckets}
	v := prometheus.NewHistogramVec(opts, strings.Fields(d.labels))
	m.register(v)
	return v
}

// onScrape registers metrics whose values are read at each scrape.
func (m *Monitor) onScrape(f collectFunc) { m.register(f) }

// register registers metrics that are cheap enough for each sample of Recent.
func (m *Monitor) register(c ...prometheus.Collector) {
	m.registry.MustRegister(c...)
	m.sampled.MustRegister(c...)
}

// collectFunc is a prometheus.Collector whose metrics may differ from one scrape to the next.
type collectFunc func(scrape)

func (collectFunc) Describe(chan<- *prometheus.Desc)      {}
func (f collectFunc) Collect(to chan<- prometheus.Metric) { f(to) }

// scrape receives the current values of metrics.
type scrape chan<- prometheus.Metric

// put adds the value of a counter or gauge.
func (s scrape) put(name string, value float64, labels ...string) {
	d, kind := defined(name), prometheus.GaugeValue
	if d.kind == counter {
		kind = prometheus.CounterValue
	}
	for i := range labels { // names of files and clusters may be any bytes
		labels[i] = strings.ToValidUTF8(labels[i], "?")
	}
	s <- prometheus.MustNewConstMetric(d.desc, kind, value, labels...)
}

// putBool adds a gauge that is 1 or 0.
func (s scrape) putBool(name string, value bool, labels ...string) {
	if value {
		s.put(name, 1, labels...)
	} else {
		s.put(name, 0, labels...)
	}
}
