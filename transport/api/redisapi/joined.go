package redisapi

import (
	"bytes"
	"slices"
	"time"
)

// Transactions that follow each other in a pipeline run as one, so they share an entry. That is a
// valid order, since nothing has to run between them. The replies to MULTI and the queued commands
// are written as they come, and those to EXEC are put between them afterwards.

// The limits of the transactions that share an entry.
const (
	maxJoined         = 64
	maxJoinedTxnBytes = 64 << 10
)

// briefWrites are the commands of the machine redis whose reply is a status or a number, if no
// argument is GET. Only those are joined, so that no reply is refused for the size of others.
var briefWrites = []string{
	"append", "decr", "decrby", "del", "expire", "expireat", "hdel", "hincrby", "hincrbyfloat",
	"hmset", "hset", "hsetnx", "incr", "incrby", "incrbyfloat", "lpush", "lrem", "lset", "ltrim",
	"mset", "msetnx", "persist", "pexpire", "pexpireat", "psetex", "publish", "rpush", "sadd",
	"set", "setbit", "setex", "setnx", "srem", "unlink", "xack", "xadd", "xdel", "xtrim", "zadd",
	"zincrby", "zrem", "zremrangebylex", "zremrangebyrank", "zremrangebyscore",
}

// isBriefWrite reports whether a call of a function with these arguments is one of briefWrites.
func (f *function) isBriefWrite(args [][]byte) bool {
	isGet := func(arg []byte) bool { return bytes.EqualFold(arg, []byte("get")) }
	return f.isRedis && slices.Contains(briefWrites, f.Name) && !slices.ContainsFunc(args, isGet)
}

// joined has the transactions whose EXEC is not answered yet.
type joined struct {
	all     []transaction
	offsets []int // of their replies in conn.w
	bytes   int
	steps   int
	word    string // EXEC as the client has written it
}

// mayJoin reports whether the open transaction can share an entry.
func (c *conn) mayJoin() bool {
	t := &c.tx
	staysAlone := func(s step) bool { return !s.isBrief || s.isWaker && c.session.mayNotServe }
	isPlain := len(t.steps) > 0 && len(t.checks) == 0 && !t.hasFailed &&
		!slices.ContainsFunc(t.steps, staysAlone)
	size := c.joined.bytes + t.bytes + maxJoined*serveBytes
	hasRoom := size <= min(maxJoinedTxnBytes, c.server.maxBatchBytes)
	// A machine with databases undoes a transaction that exceeds a limit.
	return isPlain && hasRoom && !c.muting.isOn && c.tracker == nil &&
		c.server.machine.Load().hasDatabases()
}

// join is EXEC for a transaction that mayJoin.
func (c *conn) join(word []byte) {
	c.w.end()
	j := &c.joined
	j.all, j.offsets = append(j.all, c.tx), append(j.offsets, len(c.w.buf))
	j.bytes, j.steps, j.word = j.bytes+c.tx.bytes, j.steps+len(c.tx.steps), string(word)
	c.endTransaction()
	if len(j.all) == maxJoined {
		c.runJoined()
	}
}

// runJoined answers the joined transactions.
func (c *conn) runJoined() {
	j := c.joined
	if len(j.all) == 0 || c.isDone {
		return
	}
	c.joined = joined{}
	c.w.end()
	first, began := j.offsets[0], time.Now()
	later, ends := bytes.Clone(c.w.buf[first:]), append(j.offsets[1:], len(c.w.buf))
	c.w.buf = c.w.buf[:first]
	answer := c.submitJoined(&j)
	for i, lo := 0, 0; i < len(j.all); i++ {
		c.w.begin(false)
		err := c.guarded(c.login.Load(), checked, func() error { return answer(&j.all[i]) })
		if err != nil {
			c.w.error(errorText(err))
		}
		c.w.end()
		c.w.buf, lo = append(c.w.buf, later[lo:ends[i]-first]...), ends[i]-first
	}
	c.w.start = len(c.w.buf)
	c.w.hold.Set(cap(c.w.buf))
	c.logSlowCommand([]string{j.word}, began)
}

// submitJoined returns the function that answers each of the transactions, in their order.
func (c *conn) submitJoined(j *joined) (answer func(*transaction) error) {
	if len(j.all) == 1 || c.work.Take(callCopies*j.bytes+j.steps*callBytes, j.bytes) != nil {
		return c.runTransaction
	}
	outcomes, err := c.submitTransactions(j.all)
	if mayConcernOne(err) || codeOf(err) == codeLimit { // none has run
		return c.runTransaction
	}
	return func(t *transaction) error {
		if err == nil {
			outcomes = c.replyToTransaction(t, outcomes)
		}
		return err
	}
}
