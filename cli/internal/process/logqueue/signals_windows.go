package logqueue

import (
	"os"
	"syscall"
)

// ignoredSignals would end a process that writes its log; see IgnoreSignals.
var ignoredSignals = []os.Signal{syscall.SIGPIPE}
