package luatest

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// IsCrash reports whether a failure is one that a script cannot choose with fail: an error of Lua,
// a limit, or the call of a function that does not exist or takes another number of arguments. The
// failure may be nil.
func IsCrash(f *core.Failure) bool {
	return f != nil && (f.Code == scripting.Error || f.Code == scripting.Limit ||
		f.Code == scripting.UnknownCommand || f.Code == scripting.UnknownQuery ||
		reserved.IsMiscounted(f))
}

// timerTopic is the topic of events about timers whose command failed.
const timerTopic = "@timer"

// failedTimer is the value of such an event.
type failedTimer struct {
	Command string `msgpack:"command"`
	Code    string `msgpack:"code"`
	Message string `msgpack:"message"`
}

// TimerCrash returns an error if an event reports a timer whose command has crashed, as IsCrash
// defines it. For other events it returns nil.
func TimerCrash(e scripting.Event) error {
	if e.Topic != timerTopic {
		return nil
	}
	t, err := govalue.Decode[failedTimer](e.Value)
	if err != nil {
		return fmt.Errorf("decode the failure of a timer: %w", err)
	}
	if f := (&core.Failure{Code: t.Code, Message: t.Message}); IsCrash(f) {
		return timerCrash(t.Command, f)
	}
	return nil
}

func timerCrash(command string, f *core.Failure) error {
	return fmt.Errorf("the timer of %s had a script error: %w", command, f)
}
