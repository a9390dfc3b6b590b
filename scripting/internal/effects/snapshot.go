package effects

import (
	"bufio"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Read reads the events and timers of a snapshot, which View.WriteTo has written, and checks them.
// It calls checkCall with the call of each timer. Errors are those of state.Read.
func Read(in *bufio.Reader, checkCall func([]byte) error) (*state.Space, error) {
	space, err := state.Read(in)
	if err != nil {
		return nil, err
	}
	isFound := func(known []string) bool { return slices.Equal(space.Names(), known) }
	if !isFound(names) && !isFound(holdingNames) && !isFound(trackingNames) {
		return nil, fmt.Errorf("%w: collections %q, want %q", state.ErrFormat, space.Names(), names)
	}
	live := space.Live()
	pending, held := CountTimers(live)
	most, schedules := MaxTimers, 0
	if HoldsIn(live) {
		most, schedules = MaxTimers+MaxSchedules, live.Len(schedulesAt)
	}
	if live.Len(eventsAt) > maxLargeKept+1 || pending > most || schedules > MaxSchedules {
		return nil, fmt.Errorf("%w: %d events, %d timers and %d schedules", state.ErrFormat,
			live.Len(eventsAt), pending+held, schedules)
	}
	checks := []func(state.Pair) error{
		eventsAt:    checkEvent,
		timersAt:    func(p state.Pair) error { return checkTimer(p, checkCall) },
		heldAt:      func(p state.Pair) error { return checkHeld(live, p, checkCall) },
		retriesAt:   func(p state.Pair) error { return checkRetry(live, p) },
		schedulesAt: func(p state.Pair) error { return checkSchedule(live, p) },
		skippedAt:   func(p state.Pair) error { return checkSkip(live, p) },
	}
	for number, check := range checks[:len(space.Names())] {
		lo := ""
		for page := live.Page(nil, number, lo, "", pageSize); len(page) > 0; {
			for _, p := range page {
				if err := check(p); err != nil {
					return nil, fmt.Errorf("%w: %s: %w", state.ErrFormat, trackingNames[number], err)
				}
			}
			lo = page[len(page)-1].Key + "\x00"
			page = live.Page(page[:0], number, lo, "", pageSize)
		}
	}
	return space, nil
}

// checkEvent returns an error unless Emit can have made the pair, or drop its index.
func checkEvent(p state.Pair) error {
	r := value.NewReader(raw(p.Val))
	head, _ := r.Next() // state.Read has checked that it is a value
	if p.Key == string(lostKey()) {
		if n, ok := value.Integer(head.Number); head.Kind != value.Number || !ok || n <= 0 {
			return errors.New("what was dropped is no index")
		}
		return nil
	}
	if len(p.Key) != len(firstString)+12 || p.Key[:1] != firstString {
		return errors.New("not the key of an event")
	}
	if head.Kind != value.Array || head.Len != 2 || len(p.Val) > maxLargeEvent {
		return errors.New("not an event")
	}
	if topic, _ := r.Next(); topic.Kind != value.String || len(topic.Bytes) > MaxTopic {
		return errors.New("an event without a topic")
	}
	return nil
}

// checkTimer returns an error unless Schedule can have made the pair.
func checkTimer(p state.Pair, checkCall func([]byte) error) error {
	_, call := splitTimer(p.Val)
	err := checkCall(call)
	switch {
	case !isTimerKey(p.Key):
		return errors.New("not the key of a timer")
	case err != nil:
		return fmt.Errorf("timer %s: %w", timerOf(p.Key), err)
	case len(call) > MaxTimerCall:
		return fmt.Errorf("timer %s: %d bytes, at most %d", timerOf(p.Key), len(call), MaxTimerCall)
	case timerOf(p.Key).Due == Never:
		return fmt.Errorf("timer %s: beyond all time", timerOf(p.Key))
	}
	return nil
}
