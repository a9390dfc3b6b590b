//go:build unix

package logqueue

import (
	"os"
	"syscall"
)

// ignoredSignals would end or suspend a process that writes its log; see IgnoreSignals.
var ignoredSignals = []os.Signal{syscall.SIGPIPE, syscall.SIGTTOU}
