package redisapi

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// fixedSettings describe Tidelock in the terms of Redis.
var fixedSettings = map[string]string{
	"appendonly": "yes", "appendfsync": "always", "databases": "1", "maxmemory": "0",
	"maxmemory-policy": "noeviction", eventsSetting: "", "timeout": "0",
}

// ignoredSettings tune what only Redis has. CONFIG SET remembers them, because tools set them.
var ignoredSettings = map[string]string{
	"save": "", "proto-max-bulk-len": "4194304", "client-query-buffer-limit": "8388608",
	"hash-max-listpack-entries": "128", "hash-max-listpack-value": "64",
	"zset-max-listpack-entries": "128", "zset-max-listpack-value": "64",
	"list-max-listpack-size": "-2", "list-compress-depth": "0", "set-max-intset-entries": "512",
	"stream-node-max-entries": "100", "stream-node-max-bytes": "4096",
}

// eventsSetting is replicated if the machine has databases: eventsQuery reads it, and eventsCommand
// sets it.
const (
	eventsSetting = "notify-keyspace-events"
	eventsQuery   = "get_keyspace_events"
	eventsCommand = "set_keyspace_events"
)

// maxSettingBytes limits the value of a setting.
const maxSettingBytes = 256

func (c *conn) configGet(patterns []string) error {
	all := maps.Clone(fixedSettings)
	c.server.mu.Lock()
	for name, v := range c.server.settings {
		all[name], all[strings.Replace(name, "listpack", "ziplist", 1)] = v, v
	}
	c.server.mu.Unlock()
	all[slowMicrosSetting] = strconv.FormatInt(c.server.slow.threshold.Load(), 10)
	all[slowEntriesSetting] = strconv.FormatInt(c.server.slow.most.Load(), 10)
	all["maxclients"] = strconv.Itoa(c.server.maxConns)
	maps.DeleteFunc(all, func(name, _ string) bool {
		return !slices.ContainsFunc(patterns, func(p string) bool {
			return reserved.Matches(strings.ToLower(p), name)
		})
	})
	if err := c.readMachineSettings(all); err != nil {
		return err
	}
	c.w.pairs(len(all))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		c.w.text(name, all[name])
	}
	return nil
}

// readMachineSettings corrects those of the settings that depend on the machine. It removes one
// that the user may not read.
func (c *conn) readMachineSettings(settings map[string]string) error {
	_, hasDatabases := settings["databases"]
	_, hasEvents := settings[eventsSetting]
	if !hasDatabases && !hasEvents {
		return nil
	}
	m, err := c.machineWithDatabases()
	if err != nil || !m.hasDatabases() {
		return err
	}
	if hasDatabases {
		settings["databases"] = strconv.Itoa(batch.MaxScopes)
	}
	if !hasEvents {
		return nil
	}
	reply, err := c.send(value.AppendString(value.AppendArray(nil, 1), eventsQuery), false)
	switch {
	case codeOf(err) == core.CodeForbidden:
		delete(settings, eventsSetting)
	case err != nil:
		return err
	default:
		settings[eventsSetting] = string(textOf(reply.Result.Value))
	}
	return nil
}

// setEvents sets eventsSetting on all nodes.
func (c *conn) setEvents(flags string) error {
	m, err := c.machineWithDatabases()
	switch {
	case err != nil:
	case m.hasDatabases():
		data := value.AppendString(value.AppendArray(nil, 2), eventsCommand)
		_, err = c.send(value.AppendString(data, flags), true)
	case flags != "":
		err = errorf("ERR CONFIG SET failed - %s needs version 2 of the machine redis", eventsSetting)
	}
	return err
}

func (c *conn) configSet(args []string) error {
	if len(args)%2 != 0 {
		return wrongCount("config|set")
	}
	changed, numbers := map[string]string{}, map[*atomic.Int64]int64{}
	for pair := range slices.Chunk(args, 2) {
		name := strings.Replace(strings.ToLower(pair[0]), "ziplist", "listpack", 1)
		_, isIgnored := ignoredSettings[name]
		number, least, most := c.server.slow.setting(name)
		switch fixed, isFixed := fixedSettings[name]; {
		case len(pair[1]) > maxSettingBytes:
			return errorf("ERR CONFIG SET failed - a value has at most %d bytes", maxSettingBytes)
		case number != nil:
			n, err := parseSetting(name, pair[1], least, most)
			if err != nil {
				return err
			}
			numbers[number] = n
		case isIgnored || name == eventsSetting:
			changed[name] = pair[1]
		case !isFixed:
			return errorf("ERR Unknown option or number of arguments for CONFIG SET - '%.*s'",
				maxShown, pair[0])
		case pair[1] != fixed:
			return errorf("ERR CONFIG SET failed - %s is always '%s'", name, fixed)
		}
	}
	if flags, ok := changed[eventsSetting]; ok {
		if err := c.setEvents(flags); err != nil {
			return err
		}
		delete(changed, eventsSetting)
	}
	for number, n := range numbers {
		number.Store(n)
	}
	c.server.slow.trim()
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	maps.Copy(c.server.settings, changed)
	return c.ok()
}

func (c *conn) configResetStat([]string) error {
	c.server.processed.Store(0)
	return c.ok()
}
