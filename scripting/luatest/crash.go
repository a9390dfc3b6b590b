package luatest

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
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

// TimerCrash returns an error if an event reports a timer whose command has crashed, as IsCrash
// defines it. For other events it returns nil.
func TimerCrash(e scripting.Event) error {
	if e.Topic != timerTopic {
		return nil
	}
	decoded, err := scripting.DecodeValue(e.Value)
	if err != nil {
		return fmt.Errorf("decode the failure of a timer: %w", err)
	}
	fields, _ := decoded.(map[string]any)
	f := &core.Failure{Code: fmt.Sprint(fields["code"]), Message: fmt.Sprint(fields["message"])}
	if !IsCrash(f) {
		return nil
	}
	return timerCrash(fmt.Sprint(fields["command"]), f)
}

func timerCrash(command string, f *core.Failure) error {
	return fmt.Errorf("the timer of %s had a script error: %w", command, f)
}
