package redisapi

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// What a pop takes is lost unless its client gets the reply. Two rules keep jobs from being lost:
//
//  1. A command that may take something is neither submitted nor repeated after its client has hung
//     up; see watchWhileTaking.
//  2. A blocking pop has a batch of its own. If nothing of its reply is written, a putBack finds
//     out what it has taken, and returns that to where it was.

const (
	// putBackTime is how long a putBack waits for a leader, at each step.
	putBackTime = 30 * time.Minute
	// putBackBytes is the memory for a putBack beside the call and its result, mostly its stack.
	putBackBytes = 16 << 10
	// A command of a putBack has at most maxPutBack elements, and ends at maxPutBackBytes.
	maxPutBack, maxPutBackBytes = 1024, 512 << 10
)

// takers are the commands of the machine redis, other than pops, whose reply may be the only copy
// of what they remove.
var takers = []string{
	"eval", "evalsha", "getdel", "getset", "lmove", "blmove", "xreadgroup", "xclaim", "xautoclaim",
}

// undoneBy has the blocking pops, and the commands that undo them. BLMPOP names its end in an
// argument. BLMOVE and BRPOPLPUSH need none: their element is in the other list.
var undoneBy = map[string]string{
	"blpop": "lpush", "brpop": "rpush", "blmpop": "lpush",
	"bzpopmin": "zadd", "bzpopmax": "zadd", "bzmpop": "zadd",
}

// classify sets the fields of a function that concern pops and blocking. Any command of another
// machine may be a pop.
func (f *function) classify() {
	f.mayTake = !f.IsQuery &&
		(!f.isRedis || strings.Contains(f.Name, "pop") || slices.Contains(takers, f.Name))
	f.isBlockingPop = f.isRedis && undoneBy[f.Name] != ""
	f.isBlocker = f.isRedis && slices.Contains(blockers, f.Name)
	f.isWaker = f.isRedis && slices.Contains(wakers, f.Name)
}

// deliver writes the result of a call as a reply of its own.
func (c *conn) deliver(one *call, result core.Result) {
	c.endBlocked()
	if !one.isBlockingPop || result.Failure != nil {
		c.answer(one.function, result)
		return
	}
	if c.hasLeft {
		c.isDone = true
	} else {
		c.w.begin(true)
		c.reply(one.function, result)
		isWhole := c.w.refusal == nil
		if !isWhole {
			c.w.refusal = errorf("UNKNOWN the popped elements are being put back: %v", c.w.refusal)
		}
		if c.flush() && isWhole {
			return
		}
	}
	c.startPutBack(one, result.Value, nil)
}

// giveUp is called when a call gets an error in place of its outcome.
func (c *conn) giveUp(one *call, err error) {
	if one.isBlockingPop &&
		(errors.Is(err, core.ErrUnknownOutcome) || codeOf(err) == session.CodeReply) {
		c.startPutBack(one, nil, nil)
	}
}

// putBack undoes a blocking pop.
type putBack struct {
	session clientSession // the session that sent the pop
	call    call
	claim   <-chan verdict // says whether the pop stands; nil: it does
}

// startPutBack undoes a pop in the background. A nil result is not known yet. The putBack takes the
// session, and the connection opens another one if it continues.
func (c *conn) startPutBack(one *call, result []byte, claim <-chan verdict) {
	s := c.server
	p := &putBack{call: *one, claim: claim, session: clientSession{
		server: s, credentials: c.login.Load(), id: c.session.id, sequence: c.session.sequence,
		timeout: putBackTime,
	}}
	if who := p.session.credentials; who != nil {
		p.session.credentials = new(who.Key()) // it outlives the connection
	}
	p.call.data, c.session.id = slices.Clone(one.data), 0
	held := s.newLasting()
	held.add(putBackBytes + len(one.data) + len(result))
	s.running.Go(func() { // ends after putBackTime without a leader, and with Drain
		defer held.release()
		defer p.session.close()
		if err := p.run(result); err != nil {
			s.popsLost.Add(1)
			s.log.Error("a pop may have removed elements that its client did not receive; they are not put "+
				"back",
				"command", p.call.Name, "err", err)
		}
	})
}

func (p *putBack) run(result []byte) (err error) {
	if p.claim != nil {
		select {
		case v := <-p.claim:
			if !v.hasReply {
				return v.err
			}
		case <-p.session.server.ctx.Done():
			return p.session.server.ctx.Err()
		}
	}
	if result == nil {
		if result, err = p.settle(); err != nil {
			return err
		}
	}
	key, elements := poppedBy(result, undoneBy[p.call.Name] == "zadd")
	if len(elements) == 0 {
		return nil
	}
	head := []string{p.command(), key}
	if head[0] == "zadd" {
		head = append(head, "nx") // a member that was added again keeps its new score
	}
	slices.Reverse(elements)
	for len(elements) > 0 {
		args := slices.Clone(head)
		for n, size := 0, 0; len(elements) > 0 && n < maxPutBack && size < maxPutBackBytes; n++ {
			args, elements = append(args, elements[0]...), elements[1:]
			size += len(args[len(args)-1])
		}
		if err := p.push(args); err != nil {
			return err
		}
	}
	p.session.server.popsPutBack.Add(1)
	return nil
}

// settle returns the result of a pop whose outcome is unknown, or nil if it has taken nothing. It
// sends an empty batch under the number of the pop. The session carries out whichever comes first,
// and answers both with that result. So the pop can no longer run afterwards.
func (p *putBack) settle() ([]byte, error) {
	if p.session.id == 0 {
		return nil, errors.New("its session has ended")
	}
	p.session.sequence--
	reply, err := p.session.attempt(batch.Batch{}.Append(nil))
	if err != nil {
		return nil, err
	}
	outcomes, _, err := batch.DecodeOutcomes(nil, reply.Result.Value)
	if len(outcomes) == 0 {
		return nil, err
	}
	return outcomes[0].Value, err
}

// command returns the name of the command that undoes the pop.
func (p *putBack) command() string {
	if p.call.Name != "blmpop" {
		return undoneBy[p.call.Name]
	}
	words := textsIn(p.call.data) // the name, timeout, numkeys, the keys, the end
	n, _ := strconv.Atoi(words[2])
	if 0 < n && n < len(words)-3 && strings.EqualFold(words[3+n], "right") {
		return "rpush"
	}
	return "lpush"
}

// push carries out a command of the machine, once, in the database of the pop.
func (p *putBack) push(args []string) error {
	item := p.call.item(batch.Command)
	item.Data = value.AppendArray(nil, len(args))
	for _, arg := range args {
		item.Data = value.AppendString(item.Data, arg)
	}
	reply, err := p.session.command(batch.Batch{Items: []batch.Item{item}}.Append(nil))
	if err != nil {
		return err
	}
	outcomes, _, err := batch.DecodeOutcomes(nil, reply.Result.Value)
	if len(outcomes) == 1 && outcomes[0].Failure != nil {
		return outcomes[0].Failure
	}
	return err
}

// poppedBy decodes the result of a blocking pop. It returns the elements in the order in which they
// were taken, each as the arguments that add it: an item, or a score and a member.
func poppedBy(result []byte, isSorted bool) (key string, elements [][]string) {
	texts := textsIn(result)
	if len(texts) < 2 || bytes.HasPrefix(result, []byte(grantPrefix)) {
		return "", nil
	}
	if !isSorted {
		return texts[0], slices.Collect(slices.Chunk(texts[1:], 1))
	}
	for pair := range slices.Chunk(texts[1:], 2) {
		slices.Reverse(pair)
		elements = append(elements, pair)
	}
	return texts[0], elements
}

// textsIn returns the strings and numbers in a value at any depth, but for the names of the kinds
// of replies.
func textsIn(encoded []byte) (texts []string) {
	for r := value.NewReader(encoded); r.More(); {
		switch t, err := r.Next(); {
		case err != nil:
			return nil
		case t.Kind == value.Map:
			_, _ = r.Next()
		case t.Kind == value.String:
			texts = append(texts, string(t.Bytes))
		case t.Kind == value.Number:
			texts = append(texts, strings.ToLower(strconv.FormatFloat(t.Number, 'g', -1, 64)))
		}
	}
	return texts
}
