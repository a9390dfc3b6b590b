package whole

import (
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// clock is the clock of a host. Its time of day can be set, and it can block the event loop.
type clock struct {
	origin time.Time
	ahead  atomic.Int64
	hang   atomic.Pointer[chan struct{}] // closed at the end of a hang; nil: there is none

	applyDelay atomic.Int64 // see DelayApply
	mu         sync.Mutex   // guards random
	random     *rand.Rand
}

func newClock(seed uint64) *clock {
	return &clock{origin: time.Now().Add(-1), random: rand.New(rand.NewPCG(seed, 0))}
}

// DelayApply is called by the node before each batch of a machine. It waits for up to applyDelay,
// and mostly for much less.
func (c *clock) DelayApply() {
	if most := c.applyDelay.Load(); most > 0 {
		c.mu.Lock()
		delay := c.random.Int64N(most) >> c.random.IntN(6)
		c.mu.Unlock()
		time.Sleep(time.Duration(delay))
	}
}

// Wall implements core.Clock.
func (c *clock) Wall() int64 { return time.Now().UnixNano() + c.ahead.Load() }

// Now implements core.Clock. It blocks only the goroutine of the loop. Others that run the handler
// would make that one wait for a mutex, and virtual time would stand still.
func (c *clock) Now() core.Instant {
	if hang := c.hang.Load(); hang != nil {
		var caller [1]uintptr
		runtime.Callers(2, caller[:])
		frame, _ := runtime.CallersFrames(caller[:]).Next()
		if strings.HasSuffix(frame.Function, "core/node.(*Node).run") {
			<-*hang
		}
	}
	return core.Instant(time.Since(c.origin))
}
