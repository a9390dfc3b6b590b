package api

import "time"

// The limits of all APIs but the native one, which has those of its Config. A refusal names the
// limit that it enforces.
const (
	HeaderTime     = 10 * time.Second // for the headers of a request
	StallTime      = 10 * time.Second // between two parts of a request, and for each write
	SlowTime       = 2 * time.Second  // for 64 KiB of either, while core.Budget.IsShort
	IdleTime       = 2 * time.Minute  // between two requests of a connection
	AliveTime      = 10 * time.Second // between two signs of life of a stream
	DefaultTimeout = 5 * time.Second  // for an outcome
	MaxTimeout     = time.Minute      // that a client may ask for
	maxWait        = time.Hour        // of a command, if its client asks for it

	MaxHeaderBytes = 32 << 10
	MaxBodyBytes   = 16 << 20 // of arguments before they are converted

	MaxLargeReplyBytes = 34 << 20 // of a value before it is converted; every result of a script fits
)
