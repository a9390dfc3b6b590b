package sim

import (
	"bytes"
	_ "embed" // for the machine
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

//go:embed machines/timers.lua
var timersLua []byte

// The first versions of the language in which timersIn runs, that holds timers, and that holds or
// reports each time of a schedule.
const timersLanguage, holdingLanguage, trackingLanguage = 7, 8, 9

// timerSlots is the number of timers that the machine has at most, besides those of its schedule.
const timerSlots = 12

// timersIn returns a version of the machine with timers, for a version of the language.
func timersIn(version int, language uint32) scripting.Source {
	line := fmt.Appendf(nil, "scheduled = %d, %t\n", version, language >= holdingLanguage)
	return scripting.Source{
		Name: "timers.lua", Text: bytes.Replace(timersLua, []byte("scheduled = 1, false\n"), line, 1),
	}
}

// hasTimers reports whether the machine is that of timersIn.
func (o *Options) hasTimers() bool {
	return o.Script != nil && bytes.Equal(o.Script.Text, timersIn(1, o.Language).Text)
}

// timerKinds holds the operations on the machine of timersIn.
var timerKinds = []operationKind{
	{most: 40, always: true, make: func(_ *mix, c *Client) *Operation {
		rng := c.w.workload
		return c.command("set", rng.IntN(timerSlots), rng.IntN(10<<rng.IntN(9)),
			[]string{"ring", "odd"}[rng.IntN(2)],
			[]string{"once", "crash", "spin", "series", "series"}[rng.IntN(5)])
	}},
	{most: 5, make: func(_ *mix, c *Client) *Operation {
		return c.command("cancel", c.w.workload.IntN(timerSlots))
	}},
	{most: 5, make: func(_ *mix, c *Client) *Operation {
		return c.command("undone", c.w.workload.IntN(timerSlots))
	}},
	{most: 8, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.command("mend", c.w.workload.IntN(3) == 0)
	}},
	{most: 6, make: operateTimer},
	{most: 4, always: true, make: changeTimers},
}

// timersWorkload draws operations on the machine of timersIn.
func timersWorkload(w *World) func(c *Client) *Operation {
	return drawMix(w.workload, timerKinds).next
}

// operateTimer returns the command of an operator for a timer that some host has.
func operateTimer(_ *mix, c *Client) *Operation {
	rng := c.w.workload
	var timers []listedTimer
	if h := c.w.Hosts[rng.IntN(len(c.w.Hosts))]; h.Up() {
		timers = timersOf(h.Machine)
	}
	if len(timers) == 0 {
		return c.command("cancel", 0)
	}
	id := timers[rng.IntN(len(timers))].id
	data := scripting.EncodeRetryTimer(id)
	if rng.IntN(3) == 0 {
		data = scripting.EncodeDropTimer(id)
	}
	return &Operation{Name: reserved.Timers, Args: decodeCall(data, "", nil).args, Data: data}
}

// changeTimers returns a push or a rollback. One push in three asks for a language that holds
// timers.
func changeTimers(_ *mix, c *Client) *Operation {
	running, ok := c.running()
	if !ok {
		return c.command("cancel", 0)
	}
	rng, language := c.w.workload, running.Language
	if rng.IntN(3) == 0 {
		language = max(language, []uint32{scripting.NewestLanguage, holdingLanguage}[running.Version%2])
	}
	data, err := scripting.EncodePushIn(timersIn(running.Version+1, language), running.Hash, language)
	if rng.IntN(5) < 2 {
		data, err = scripting.EncodeRollback(running.Hash)
	}
	if err != nil {
		c.w.Fail("workload", "encode a change of the script: %v", err)
	}
	return &Operation{Name: decodeCall(data, "", nil).name, Args: []any{running.Version}, Data: data}
}

// listedTimer is a timer as a machine lists it.
type listedTimer struct {
	id                 string
	due                int64
	isHeld, isSchedule bool
}

// timersOf returns the held and the pending timers of a machine that has few.
func timersOf(m *scripting.Machine) (timers []listedTimer) {
	answer := fieldsOf(new(m.Query([]byte(encoded([]any{reserved.Timers, 1000})))))
	for _, kind := range []string{"held", "timers"} {
		list, _ := answer[kind].([]any)
		for _, element := range list {
			t, _ := element.(map[string]any)
			timers = append(timers, listedTimer{
				fmt.Sprint(t["id"]), wholeNumber(t["due"]), kind == "held", t["schedule"] == true,
			})
		}
	}
	return timers
}

// wholeNumber returns a decoded number, which may exceed an int.
func wholeNumber(v any) int64 {
	if n, ok := v.(float64); ok {
		return int64(n)
	}
	n, _ := v.(int64)
	return n
}

// millisecondsOf returns the time of an entry as scripts see it.
func millisecondsOf(e *core.Entry) int64 { return e.Time / int64(Millisecond) }
