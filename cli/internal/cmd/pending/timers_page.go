package pending

// TimerPage is the answer to the query reserved.Timers, which describes the fields.
type TimerPage struct {
	Pending      []Timer `msgpack:"timers"`
	PendingCount int     `msgpack:"count"`
	Held         []Timer `msgpack:"held"`
	HeldCount    int     `msgpack:"held_count"`
	Skipped      []Timer `msgpack:"skipped"`
}

// Timer is a timer in a Page, or some skipped times of a schedule. Times are in milliseconds.
type Timer struct {
	ID         string `msgpack:"id"`
	Due        int64  `msgpack:"due"`
	Call       []any  `msgpack:"call"` // the command and its arguments
	IsSchedule bool   `msgpack:"schedule"`

	// Of a held timer.
	IsRun     bool   `msgpack:"run"`
	IsRefused bool   `msgpack:"refused"`
	Failures  int64  `msgpack:"failures"`
	Retry     int64  `msgpack:"retry"`
	Code      string `msgpack:"code"`
	Message   string `msgpack:"message"` // also of skipped times

	// Of skipped times.
	Command string `msgpack:"command"`
	Reason  string `msgpack:"reason"`
	First   int64  `msgpack:"first"`
	Last    int64  `msgpack:"last"`
	Count   int64  `msgpack:"count"`
	HasMore bool   `msgpack:"more"`
	HasGaps bool   `msgpack:"gaps"`
}
