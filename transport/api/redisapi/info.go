package redisapi

import (
	"context"
	"fmt"
	"maps"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// infoSections are the sections of INFO. Their lines are separated by spaces.
var infoSections = []struct {
	name  string
	lines func(c *conn) string
}{
	{"Server", func(c *conn) string {
		up := time.Since(c.server.started)
		lines := fmt.Sprintf("redis_version:%s redis_mode:standalone server_name:tidelock os:%s "+
			"arch_bits:%d process_id:%d uptime_in_seconds:%d uptime_in_days:%d", redisVersion,
			runtime.GOOS, strconv.IntSize, os.Getpid(), up/time.Second, up/(24*time.Hour))
		if name := c.server.config.Machine; !api.IsDefault(name) {
			lines += " machine:" + name
		}
		return lines
	}},
	{"Clients", func(c *conn) string {
		return fmt.Sprintf("connected_clients:%d maxclients:%d blocked_clients:%d",
			len(c.server.connections()), c.server.maxConns, c.server.blocked.Load())
	}},
	{"Memory", (*conn).memory},
	{"Persistence", func(*conn) string { return "loading:0 aof_enabled:1" }},
	{"Stats", func(c *conn) string {
		s := c.server
		names, patterns := s.hub.subscribed(byName), s.hub.subscribed(byPattern)
		shards := s.hub.subscribed(byShard)
		s.mu.Lock()
		defer s.mu.Unlock()
		return fmt.Sprintf("total_connections_received:%d total_commands_processed:%d evicted_keys:0 "+
			"pubsub_channels:%d pubsub_patterns:%d pubsubshard_channels:%d pops_put_back:%d "+
			"pops_lost:%d", s.lastID, s.processed.Load(), names, patterns, shards,
			s.popsPutBack.Load(), s.popsLost.Load())
	}},
	{"Replication", func(*conn) string {
		return "role:master connected_slaves:0 master_repl_offset:0"
	}},
	{"Cluster", func(*conn) string { return "cluster_enabled:0" }},
	{"Keyspace", (*conn).keyspace},
}

func (c *conn) info(args []string) error {
	wants := func(name string) bool {
		return slices.ContainsFunc(args, func(arg string) bool { return strings.EqualFold(arg, name) })
	}
	var sections []string
	for _, s := range infoSections {
		if len(args) == 0 || wants(s.name) || wants("all") || wants("everything") || wants("default") {
			lines := append([]string{"# " + s.name}, strings.Fields(s.lines(c))...)
			sections = append(sections, strings.Join(lines, "\r\n")+"\r\n")
		}
	}
	c.w.verbatim(strings.Join(sections, "\r\n"))
	return nil
}

// memory describes the process: its heap, and all that the runtime has taken from the system.
func (c *conn) memory() string {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	used, mapped := samples[0].Value.Uint64(), samples[1].Value.Uint64()-samples[2].Value.Uint64()
	s := c.server
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peakMemory = max(s.peakMemory, used)
	return bytesLines("used_memory", used) + bytesLines("used_memory_rss", mapped) +
		bytesLines("used_memory_peak", s.peakMemory) + bytesLines("maxmemory", 0) +
		fmt.Sprintf("maxmemory_policy:noeviction mem_fragmentation_ratio:%.2f mem_clients_normal:%d",
			float64(mapped)/float64(used), s.budget.Used())
}

// bytesLines returns the lines for a number of bytes: exact, and as Redis writes it for people.
func bytesLines(name string, n uint64) string {
	short := fmt.Sprintf("%dB", n)
	for i, unit := range "KMGT" {
		if size := uint64(1) << (10 * (i + 1)); n >= size {
			short = fmt.Sprintf("%.2f%c", float64(n)/float64(size), unit)
		}
	}
	return fmt.Sprintf("%s:%d %s_human:%s ", name, n, name, short)
}

// keyspace returns the numbers of keys, if the machine reports them. It needs no leader. Version 1
// of the machine redis does not count those that expire.
func (c *conn) keyspace() (lines string) {
	numbers, err := c.staleNumbers("keyspace")
	if err != nil {
		if numbers, _ = c.staleNumbers("dbsize"); len(numbers) == 1 && numbers[0] != "0" {
			return "db0:keys=" + numbers[0]
		}
		return ""
	}
	for db := range slices.Chunk(numbers[:len(numbers)/3*3], 3) {
		lines += fmt.Sprintf("db%s:keys=%s,expires=%s,avg_ttl=0 ", db[0], db[1], db[2])
	}
	return lines
}

// staleNumbers returns the numbers in the result of a stale query without arguments.
func (c *conn) staleNumbers(query string) (numbers []string, err error) {
	ctx, cancel := context.WithTimeout(c.server.ctx, time.Second)
	defer cancel()
	reply, err := api.Do(ctx, c.server.service, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale,
		Data: value.AppendString(value.AppendArray(nil, 1), query), Credentials: c.login.Load(),
	})
	for r := value.NewReader(reply.Result.Value); err == nil && r.More(); {
		var t value.Token
		if t, err = r.Next(); t.Kind == value.Number {
			numbers = append(numbers, strconv.FormatFloat(t.Number, 'f', 0, 64))
		}
	}
	return numbers, err
}

// listCommands is COMMAND. It describes the functions of the machine.
func (c *conn) listCommands(args []string) error {
	m, err := c.describe()
	if err != nil {
		return err
	}
	word, names := "info", slices.Sorted(maps.Keys(m.functions))
	if len(args) > 0 {
		word = strings.ToLower(args[0])
	}
	if len(args) > 1 {
		names = args[1:]
	}
	find := func(name string) *function { return m.functions[strings.ToLower(name)] }
	switch {
	case word == "count" && len(args) == 1:
		c.w.integer(int64(len(names)))
	case word == "list" && len(args) == 1:
		c.w.array(len(names))
		c.w.text(names...)
	case word == "info":
		c.w.array(len(names))
		for _, name := range names {
			c.w.commandInfo(find(name))
		}
	case word == "docs":
		names = slices.DeleteFunc(names, func(name string) bool { return find(name) == nil })
		c.w.pairs(len(names))
		for _, name := range names {
			c.w.commandDocs(find(name))
		}
	default:
		return unknownSubcommand(args[0], "count", "docs", "info", "list")
	}
	return nil
}

// commandInfo writes name, arity, flags, the positions of keys, and four lists that are empty here.
func (w *writer) commandInfo(f *function) {
	if f == nil {
		w.null()
		return
	}
	arity, effect := int64(1+len(f.Parameters)), "write"
	if !f.isRedis {
		arity = -1
	} else if f.IsVariadic {
		arity = -arity
	}
	if f.IsQuery {
		effect = "readonly"
	}
	w.array(10)
	w.text(f.Name)
	w.integer(arity)
	w.set(1)
	w.status(effect)
	for range 3 {
		w.boolean(f.isKey(0))
	}
	for range 4 {
		w.array(0)
	}
}

// commandDocs writes the name of a function, and what redis-cli shows while it is typed.
func (w *writer) commandDocs(f *function) {
	w.text(f.Name)
	w.pairs(3)
	w.text("summary", fmt.Sprintf("%s:%d", f.File, f.Line), "group", "generic", "arguments")
	w.array(len(f.Parameters))
	for _, name := range f.Parameters {
		w.pairs(2)
		w.text("name", name, "type", "string")
	}
}
