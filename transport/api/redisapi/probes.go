package redisapi

import (
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// The commands by which libraries and dashboards examine a server.

// role agrees with INFO: every node takes writes, and none has replicas that a client could use.
func (c *conn) role([]string) error {
	c.w.array(3)
	c.w.text("master")
	c.w.integer(0)
	c.w.array(0)
	return nil
}

// waitForReplicas is WAIT. A majority has every write that was answered, so it does not wait, and
// answers the size of a majority without the leader.
func (c *conn) waitForReplicas(args []string) error {
	if _, err := strconv.ParseInt(args[0], 10, 64); err != nil {
		return errInteger
	}
	if ms, err := strconv.ParseInt(args[1], 10, 64); err != nil {
		return errorf("ERR timeout is not an integer or out of range")
	} else if ms < 0 {
		return errorf("ERR timeout is negative")
	}
	status := c.server.service.Status()
	g, _ := status.Group(core.DefaultGroup)
	var voters int64
	for _, m := range g.Members {
		if m.Role == "voter" {
			voters++
		}
	}
	c.w.integer(voters / 2)
	return nil
}

// lastSave answers the present time, because every write that was answered is on disk.
func (c *conn) lastSave([]string) error {
	c.w.integer(time.Now().Unix())
	return nil
}

func (c *conn) whoAmI([]string) error {
	c.w.text(c.userName())
	return nil
}

// emptyList and emptyMap list what does not exist here: modules, functions and latency events.
func (c *conn) emptyList([]string) error {
	c.w.array(0)
	return nil
}

func (c *conn) emptyMap([]string) error {
	c.w.pairs(0)
	return nil
}
