package redisapi

import (
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const (
	// deskRenewTime is a third of the time for which the machine keeps the tickets of a silent desk.
	deskRenewTime = 20 * time.Second
	// maxErrands is the number of tickets in one command.
	maxErrands = 4096
)

// The errands of a desk, which are fields of its commands.
const (
	claimTicket = "claim"
	stopTicket  = "stop"
	leaveTicket = "leave"
)

// desk holds the tickets of a server for one user and one blocking command. All its requests are
// calls of that command, so they need no other right; see scripting/machines/redis/blocking.lua.
// After an event it asks by one query which tickets are served, and it sends what they need
// meanwhile in one command.
type desk struct {
	deskKey
	server *Server
	holder string        // its name in the machine
	takes  bool          // replies take something, so they have to be claimed or returned
	look   chan struct{} // signals that tickets may have been served
	work   chan struct{} // signals errands

	// Guarded by hub.mu:
	last    int64 // the number of the newest ticket
	tickets map[int64]*ticket
	errands []errand
	spent   map[int64]bool // tickets that have taken nothing, and are left with the next command
}

type deskKey struct {
	credentials core.Credentials
	command     string
}

// ticket is the place of a blocked command in the machine.
type ticket struct {
	desk   *desk
	number int64
	epoch  int64 // of the holder when the machine gave it; zero: not known yet. Guarded by hub.mu.
	// ready gets an index at which the ticket is served, or zero if the machine has dropped it.
	ready chan core.Index
}

// errand is a request about a ticket.
type errand struct {
	op     string
	number int64
	done   chan verdict
}

// verdict is the answer to an errand.
type verdict struct {
	hasReply bool       // for claimTicket and stopTicket
	index    core.Index // of the command
	err      error
}

// openTicket returns a new ticket, and some spent ones to leave. The caller closes it.
func (c *conn) openTicket(f *function) (t *ticket, spent []int64) {
	h, key := c.server.hub, deskKey{c.login.Load().Key(), f.Name}
	h.mu.Lock()
	defer h.mu.Unlock()
	d := h.desks[key]
	if d == nil {
		d = &desk{
			deskKey: key, server: c.server, holder: rand.Text(), takes: f.mayTake,
			look: make(chan struct{}, 1), work: make(chan struct{}, 1),
			tickets: map[int64]*ticket{}, spent: map[int64]bool{},
		}
		h.desks[key] = d
		h.running.Go(d.run) // ends when it is idle, and with Drain
	}
	d.last++
	t = &ticket{desk: d, number: d.last, ready: make(chan core.Index, 1)}
	d.tickets[t.number] = t
	return t, d.takeSpent()
}

// takeSpent removes some tickets from spent. If their command fails, the next look finds those that
// have a reply. The caller holds hub.mu.
func (d *desk) takeSpent() (numbers []int64) {
	for number := range d.spent {
		if len(numbers) == maxErrands {
			break
		}
		numbers = append(numbers, number)
		delete(d.spent, number)
	}
	return numbers
}

// granted records that the machine has the ticket.
func (t *ticket) granted(epoch int64) {
	h := t.desk.server.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	t.epoch = epoch
}

// ask sends an errand.
func (t *ticket) ask(op string) <-chan verdict {
	h := t.desk.server.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	return t.desk.add(op, t.number)
}

// add adds an errand. The caller holds hub.mu.
func (d *desk) add(op string, number int64) <-chan verdict {
	e := errand{op, number, make(chan verdict, 1)}
	d.errands = append(d.errands, e)
	signal(d.work)
	return e.done
}

// close ends a ticket that the machine does not have.
func (t *ticket) close() {
	h := t.desk.server.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(t.desk.tickets, t.number)
}

// leave ends a ticket that the machine may have. It waits up to some time until nothing can be
// taken for it any more.
func (t *ticket) leave(within time.Duration) {
	defer t.close()
	if d := t.desk; !d.takes {
		d.server.hub.mu.Lock()
		defer d.server.hub.mu.Unlock()
		d.spent[t.number] = true
		return
	}
	select {
	case <-t.ask(leaveTicket):
	case <-time.After(within):
	}
}

func (d *desk) run() {
	commands := clientSession{server: d.server, timeout: putBackTime}
	if d.credentials != (core.Credentials{}) {
		commands.credentials = &d.credentials
	}
	defer commands.close()
	queries := clientSession{server: d.server, credentials: commands.credentials}
	renewal := time.NewTicker(deskRenewTime)
	defer renewal.Stop()
	for {
		select {
		case <-d.work:
			d.runErrands(&commands, false)
		case <-d.look:
			d.findServed(&queries)
		case <-renewal.C:
			if d.retire() {
				return
			}
			d.runErrands(&commands, true)
			signal(d.look) // in case the machine has dropped the tickets without an event
		case <-d.server.ctx.Done():
			return
		}
	}
}

// retire removes the desk if it is idle.
func (d *desk) retire() bool {
	h := d.server.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	isIdle := len(d.tickets)+len(d.errands)+len(d.spent) == 0
	if isIdle {
		delete(h.desks, d.deskKey)
	}
	return isIdle
}

// runErrands sends the errands that have come, and answers them.
func (d *desk) runErrands(s *clientSession, renews bool) {
	h := d.server.hub
	h.mu.Lock()
	errands := slices.Clone(d.errands[:min(len(d.errands), maxErrands)])
	if d.errands = slices.Delete(d.errands, 0, len(errands)); len(d.errands) > 0 {
		signal(d.work)
	}
	numbers := map[string][]int64{leaveTicket: d.takeSpent()}
	h.mu.Unlock()
	if len(errands) == 0 && len(numbers[leaveTicket]) == 0 && !renews {
		return
	}
	fields := map[string]any{"renew": renews}
	for _, e := range errands {
		numbers[e.op] = append(numbers[e.op], e.number)
	}
	for op, list := range numbers {
		if len(list) > 0 {
			fields[op] = anys(list)
		}
	}
	answers, index, err := d.carryOut(s, fields)
	next := map[string]int{stopTicket: len(numbers[claimTicket])}
	for _, e := range errands {
		i := next[e.op]
		next[e.op]++
		e.done <- verdict{e.op != leaveTicket && i < len(answers) && answers[i] == true, index, err}
	}
}

// carryOut sends a command of the desk. After a refusal, such as that of an earlier version of the
// machine, there are no answers and no error: no ticket has a reply.
func (d *desk) carryOut(s *clientSession, fields map[string]any) ([]any, core.Index, error) {
	item := batch.Item{Kind: batch.Command, Data: d.call(fields)}
	reply, err := s.command(batch.Batch{Items: []batch.Item{item}}.Append(nil))
	if codeOf(err) != "" {
		return nil, 0, nil
	} else if err != nil {
		return nil, 0, err
	}
	outcomes, _, err := batch.DecodeOutcomes(nil, reply.Result.Value)
	if len(outcomes) == 0 {
		return nil, 0, err
	}
	return listIn(outcomes[0].Value), reply.Index, nil
}

// findServed tells the tickets that are served or dropped.
func (d *desk) findServed(s *clientSession) {
	h := d.server.hub
	h.mu.Lock()
	granted := slices.DeleteFunc(slices.Collect(maps.Values(d.tickets)),
		func(t *ticket) bool { return t.epoch == 0 })
	h.mu.Unlock()
	if len(granted) == 0 {
		return
	}
	reply, err := s.query(d.poll(map[string]any{"list": true}))
	if err != nil && codeOf(err) == "" {
		time.AfterFunc(stallPause, func() { signal(d.look) })
		return
	}
	var list []any // the epoch, and the served tickets; after a refusal, all are dropped
	if result := listIn(reply.Result.Value); len(result) == 1 {
		list, _ = result[0].([]any)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := 1; i < len(list); i++ {
		switch number, _ := list[i].(int64); {
		case d.tickets[number] != nil:
			d.tickets[number].tell(reply.Index)
		case d.takes: // its command arrived after the connection had given up
			d.add(leaveTicket, number)
		default:
			d.spent[number] = true
		}
	}
	for _, t := range granted {
		if len(list) == 0 || list[0] != any(t.epoch) {
			t.tell(0)
		}
	}
}

func (t *ticket) tell(index core.Index) {
	select {
	case t.ready <- index:
	default:
	}
}

// call encodes a call of the desk.
func (d *desk) call(fields map[string]any) []byte {
	fields["holder"] = d.holder
	data, _ := value.FromAny(nil, []any{d.command, fields}) // they are valid values
	return data
}

// poll encodes a query that runs a call of the desk which writes nothing. Its answer is an array
// with the result, unless the machine has refused the call.
func (d *desk) poll(fields map[string]any) []byte {
	data := value.AppendString(value.AppendArray(nil, 5), reserved.Poll)
	data = value.AppendBool(value.AppendString(data, d.call(fields)), false)
	return value.AppendString(value.AppendNumber(data, 0), "")
}

// listIn returns the elements of an encoded array, and nil for anything else.
func listIn(encoded []byte) []any {
	v, _ := value.ToAny(encoded)
	list, _ := v.([]any)
	return list
}

func anys[T any](list []T) []any {
	all := make([]any, len(list))
	for i, element := range list {
		all[i] = element
	}
	return all
}
