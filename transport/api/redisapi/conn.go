package redisapi

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// conn is the connection of a client. Unless it is noted, only the goroutine of serve uses a field.
type conn struct {
	server *Server
	id     int64
	link   net.Conn
	opened time.Time
	in     input
	hangUp hangUp
	out    output // safe for any goroutine
	w      writer // the replies that are not in out yet
	name   []byte // the current command's name, in lower case
	isDone bool   // no further command is read

	subcommand string // of the current command, in lower case; empty: none
	monitoring func() // ends MONITOR; nil: it is off

	arrived   time.Time  // when input was last read
	hasLeft   bool       // the client disconnected during the last command that may pop
	lastIndex core.Index // the index of the last batch
	// ranAfter is an index whose events the last batch has seen. For a command it is below lastIndex:
	// a session answers a repeated command with the first result, at the index of the repetition.
	ranAfter  core.Index
	published published // what that batch published

	isBlocked bool // it is counted in Server.blocked
	wasUser   bool // checkUser has passed, so replies may name functions
	hasLooked bool // a newer script was checked for since input was last read
	session   clientSession
	pipeline  pipeline
	muting    muting
	tx        transaction
	joined    joined
	tracker   *tracker // nil: tracking is off
	feeds     map[feedKey]*feed
	channels  [kinds]map[string]bool // subscribed channels, patterns and topics of shards
	uncount   func()                 // ends the part of channels in the quota; nil: none

	work       core.Hold // counts the commands that are being answered, and their results
	queued     lasting   // counts tx
	subscribed lasting   // counts channels and feeds
	tracked    lasting   // counts tracker; guarded by hub.mu

	// Safe for any goroutine:
	address string // of the client
	shown   shown
	isRESP3 atomic.Bool
	db      atomic.Uint32                    // set by SELECT
	label   atomic.Pointer[string]           // set by CLIENT SETNAME
	login   atomic.Pointer[core.Credentials] // nil: anonymous
	waiter  atomic.Pointer[waiter]           // nil: it is not blocked
}

func newConn(s *Server, link net.Conn, id int64) *conn {
	c := &conn{
		server: s, id: id, link: link, opened: time.Now(),
		in:    input{link: link, buf: make([]byte, inputBytes)},
		out:   output{link: link, budget: s.budget, ready: make(chan struct{}, 1)},
		feeds: map[feedKey]*feed{}, channels: [kinds]map[string]bool{{}, {}, {}},
	}
	c.in.hold.Budget, c.w.hold.Budget, c.work.Budget = s.budget, s.budget, s.budget
	c.w.results = &c.work
	c.out.counted.Budget, c.out.wrote = s.budget, make(chan struct{}, 1)
	for _, h := range [...]*core.Hold{&c.in.hold, &c.w.hold, &c.work, &c.out.counted} {
		h.ChargeToMachine(s.machineName())
	}
	c.queued, c.subscribed, c.tracked = s.newLasting(), s.newLasting(), s.newLasting()
	c.in.earlyHold = s.newLasting()
	c.hangUp.in, c.hangUp.draining = &c.in, s.draining
	c.arrived = c.opened
	c.show()
	c.label.Store(new(""))
	c.logIn(c.certificate())
	return c
}

// serve answers commands until the connection ends. A server that is cut off ends it once the
// commands that have arrived are answered, because only then do clients dial another.
func (c *conn) serve() {
	defer context.AfterFunc(c.server.draining, c.in.interrupt)()
	defer context.AfterFunc(c.server.ctx, func() { _ = c.link.Close() })()
	var writing sync.WaitGroup
	writing.Go(c.out.run) // ends with close
	for !c.isDone && c.server.draining.Err() == nil {
		isEarly := c.in.early.Len() > 0
		err := c.in.fill()
		if !isEarly {
			c.arrived = time.Now()
		}
		if err == nil {
			err = c.answerArrived()
		}
		for errors.Is(err, core.ErrBusy) || err == errLongCommand {
			if err = c.refuse(err); err == nil {
				err = c.answerArrived()
			}
		}
		if bad, ok := err.(protocolError); ok {
			c.w.error("ERR " + bad.Error())
		}
		c.isDone = c.isDone || err != nil || c.session.isCutOff
		c.flush()
	}
	c.leaveFeeds()
	c.stopMonitor()
	c.session.close()
	c.in.close()
	c.endTransaction()
	c.w.hold.Release()
	c.out.close(api.StallTime)
	writing.Wait()
}

// answerArrived answers the commands that are complete.
func (c *conn) answerArrived() (err error) {
	var n int64
	c.hasLooked = false
	for ; !c.isDone; n++ {
		var args [][]byte
		if args, err = c.in.next(); args == nil {
			break
		}
		c.dispatch(args)
		if len(c.w.buf) > keptBytes {
			c.flush()
		}
		if len(c.pipeline.calls) == 0 {
			c.work.Release()
		}
	}
	c.runPipeline()
	c.work.Release()
	c.server.processed.Add(n)
	return err
}

// refuse answers a command that the budget or the input has no room for, and discards the rest of
// it.
func (c *conn) refuse(why error) error {
	size, err := c.in.skip()
	if err != nil {
		return err
	}
	if most := c.server.maxBatchBytes - itemBytes; size > most || why == errLongCommand {
		why = errorf("ERR the command has %d bytes, at most %d", size, most)
	}
	c.w.error(errorText(why))
	c.tx.hasFailed = c.tx.hasFailed || c.tx.isOpen || c.in.wasWatch
	c.endCommand()
	if pause := c.server.pacer.Pause(size); pause > 0 && errors.Is(why, core.ErrBusy) && c.flush() {
		_ = sleep.For(c.server.draining, pause)
	}
	return nil
}

// flush sends the replies so far, and reports whether the output has taken them.
func (c *conn) flush() (isOpen bool) {
	c.runJoined()
	c.show()
	c.w.end()
	c.dropMuted()
	c.muting.audible = 0
	c.out.awaitRoom(len(c.w.buf))
	if c.w.buf, isOpen = c.out.send(c.w.buf); !isOpen {
		c.isDone = true
	}
	c.w.start = 0
	c.w.hold.Set(cap(c.w.buf))
	return isOpen
}

// dispatch answers a command, or adds it to the pipeline or the transaction.
func (c *conn) dispatch(args [][]byte) {
	c.name = appendLower(c.name[:0], args[0][:min(len(args[0]), maxShown)])
	own, isOwn := commands[string(c.name)]
	c.subcommand = ""
	db := c.selected()
	var err error
	switch {
	case c.isSubscribed() && own.flags&whileSubscribed == 0:
		err = errorf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / "+
			"QUIT / RESET are allowed in this context", c.name)
	case own.flags&yields != 0:
		err = c.dispatchYielding(own, args)
	case isOwn:
		err = c.dispatchOwn(own, args)
	default:
		err = c.dispatchCall(args)
	}
	if err != nil {
		c.runPipeline()
		if !c.isDone {
			c.w.error(errorText(err))
		}
		c.tx.hasFailed = c.tx.hasFailed || c.tx.isOpen
	} else if c.server.monitors.count.Load() > 0 {
		c.showToMonitors(db, args)
	}
	if c.tracker != nil && !c.tx.isOpen && string(c.name) != "client" {
		c.tracker.isException = false
	}
	c.endCommand()
}

// dispatchOwn is dispatch for a command of the API. raw begins with its name.
func (c *conn) dispatchOwn(own command, raw [][]byte) error {
	if !own.takes(len(raw) - 1) {
		return wrongCount(string(c.name))
	}
	if string(c.name) == "exec" && c.mayJoin() {
		c.join(raw[0])
		return nil
	}
	isQueued := c.tx.isOpen && own.flags&unqueued == 0
	if !isQueued && (string(c.name) != "multi" || len(c.pipeline.calls) > 0) {
		c.runPipeline()
		c.work.Release()
	}
	size := sizeOf(raw)
	memory := size + len(raw)*argumentBytes
	if err := c.work.Take(memory, size); err != nil {
		c.tx.hasFailed = c.tx.hasFailed || string(c.name) == "watch"
		return err
	}
	words := make([]string, len(raw))
	for i, word := range raw {
		words[i] = string(word)
	}
	args := words[1:]
	run := func() {
		began := time.Now()
		if err := own.call(c, args); err != nil {
			c.w.error(errorText(err))
		} else {
			c.logSlowCommand(words, began)
		}
	}
	switch {
	case !isQueued:
		if m := c.muting; m.isOn && own.flags&subscribing == subscribing {
			c.unmute()
			defer c.mute(m.left)
		}
		if !c.isDone {
			c.w.begin(false) // those that change something have short replies, but for EXEC
			run()
			c.w.end()
		}
		return nil
	case own.flags&noTransaction != 0 || isClientReply(c.name, args):
		return errorf("ERR Command not allowed inside a transaction")
	case string(c.name) == "select":
		return c.queueSelect(args[0])
	}
	return c.enqueue(step{run: run}, size+len(raw)*itemBytes, memory)
}

// dispatchCall is dispatch for a command or query of the machine.
func (c *conn) dispatchCall(args [][]byte) error {
	isUpper := endsInCapital(args[0])
	f, args, err := c.find(args)
	if err == nil && c.tx.isOpen && !c.wasUser {
		err = c.checkUser(c.login.Load())
	}
	if err != nil {
		return err
	}
	size, limit := sizeOf(args), jsonvalue.Limit(c.server.maxBatchBytes)
	if err := c.takeForCall(callBytes+c.tracker.cost(args)+f.cost(args, limit), size); err != nil {
		return err
	}
	next := call{function: f, db: c.selected(), keys: c.tracker.keysOf(f, args), isUpper: isUpper}
	next.isTicketed = f.isServed && f.mayBlock(args)
	if c.tx.isOpen {
		if next.data, err = f.appendCall(nil, args, limit); err != nil {
			return c.recheck(f, err)
		}
		s := step{call: next, isBrief: f.isBriefWrite(args)}
		return c.enqueue(s, len(next.data), cap(next.data)+c.tracker.cost(args))
	}
	if err := c.pipeline.add(next, args, c.server.maxBatchBytes); err != nil {
		return c.recheck(f, err)
	}
	return nil
}

// takeForCall counts n bytes for a call of a size. Without room, it answers the pipeline first.
func (c *conn) takeForCall(n, size int) error {
	if c.work.Take(n, len(c.pipeline.data)+size) == nil {
		return nil
	}
	c.runPipeline()
	c.work.Release()
	return c.work.Take(n, size)
}

func appendLower(dst, name []byte) []byte {
	for _, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		dst = append(dst, b)
	}
	return dst
}
