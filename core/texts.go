package core

import (
	"fmt"
	"strings"
	"time"
)

// This file reads the one replicated message that RetryAfter needs. It is apart from
// core/session/texts.go, which has the others, because that package imports this one.

// retryAfter returns the time in a message that ends with "; retry after N s", or zero. It has no
// field of its own, because only Code and Message pass through nodes and gateways of all versions.
func (f *Failure) retryAfter() time.Duration {
	end := f.Message[strings.LastIndexByte(f.Message, ';')+1:]
	var seconds int32
	if _, err := fmt.Sscanf(end, " retry after %d s", &seconds); err != nil {
		return 0
	}
	return time.Duration(max(seconds, 0)) * time.Second
}
