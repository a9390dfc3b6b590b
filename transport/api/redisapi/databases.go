package redisapi

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// The machine redis has numbered databases from its version 2 on. The number is the scope of a
// call; see batch.Item.
const (
	// keyspaceQuery counts the keys of each database. A machine that has it has databases.
	keyspaceQuery = "keyspace"
	// databaseMark and a byte with the database precede the key in the name of a row of
	// keysCollection, unless the name is the key. See scripting/machines/redis/names.lua.
	databaseMark = "\xff\xff\xff\xff\xff\xff\xff\xff"
)

const errDatabase = replyError("ERR DB index is out of range")

func (m *machine) hasDatabases() bool { return m.isRedis && m.functions[keyspaceQuery] != nil }

// machineWithDatabases returns the machine. It asks again if the known one has no databases, or if
// a rollback may have taken them away.
func (c *conn) machineWithDatabases() (*machine, error) {
	return c.machineThat(func(m *machine) bool { return m.hasDatabases() && !c.isReplaced(m) })
}

// checkDatabases returns errDatabase if a batch was refused because its database has gone with a
// rollback, and otherwise the refusal.
func (c *conn) checkDatabases(b batch.Batch, refusal error) error {
	hasScope := func(i batch.Item) bool { return i.Scope != 0 }
	if codeOf(refusal) == "bad_arguments" && slices.ContainsFunc(b.Items, hasScope) {
		if m, err := c.describe(); err == nil && !m.hasDatabases() {
			return errDatabase
		}
	}
	return refusal
}

func (c *conn) selectDB(args []string) error {
	db, err := c.parseDB(args[0])
	if err != nil {
		return err
	}
	c.db.Store(uint32(db))
	return c.ok()
}

// queueSelect is SELECT after MULTI. The calls that follow are queued for the new database.
func (c *conn) queueSelect(text string) error {
	db, err := c.parseDB(text)
	switch err {
	case nil:
		c.tx.db = db
	case errInteger, errDatabase:
	default:
		return err
	}
	return c.enqueue(step{run: func() {
		if err != nil {
			c.w.error(errorText(err))
			return
		}
		c.db.Store(uint32(db))
		c.w.status("OK")
	}}, itemBytes, 0)
}

// parseDB returns the number of a database that the machine has.
func (c *conn) parseDB(text string) (uint8, error) {
	n, err := strconv.Atoi(text)
	switch {
	case err != nil:
		return 0, errInteger
	case n == 0:
		return 0, nil
	case n < 0 || n >= batch.MaxScopes:
		return 0, errDatabase
	}
	m, err := c.machineWithDatabases()
	if err != nil {
		return 0, err
	}
	if !m.hasDatabases() {
		return 0, errDatabase
	}
	return uint8(n), nil
}

// selected returns the database for the next call.
func (c *conn) selected() uint8 {
	if c.tx.isOpen {
		return c.tx.db
	}
	return uint8(c.db.Load())
}

// invalidateRow reports the change of a row of keysCollection. As in Redis, tracking does not tell
// databases apart. The caller holds hub.mu.
func (t *tracker) invalidateRow(name string) {
	rest, isMarked := strings.CutPrefix(name, databaseMark)
	if !isMarked || t.keys[name] || !t.to.server.machine.Load().hasDatabases() {
		t.invalidate(name) // version 1 has no marks
	}
	switch {
	case !isMarked || rest == "" || rest[0] >= batch.MaxScopes: // SWAPDB parks rows there
	case len(name) == value.MaxKey: // it has a hash of the key
		t.invalidateAll()
	default:
		t.invalidate(rest[1:])
	}
}
