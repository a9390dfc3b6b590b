package api

import (
	"errors"
	"fmt"
	"time"
)

// CutOffTime is the least time without contact to a quorum after which a server is cut off.
const CutOffTime = 10 * time.Second

var (
	// ErrCutOff matches the refusal of a server at which a new request should not wait for a leader:
	// the server has not reached a quorum for CutOffTime, or was removed. The request was not carried
	// out, and its client should go to another server.
	ErrCutOff = errors.New("api: the server is cut off from its cluster")
	// ErrRemoved is the ErrCutOff of a node that will never have a leader again.
	ErrRemoved = fmt.Errorf("a removed node serves no client; %w", CutOff("use another node"))
)

// CutOff returns an ErrCutOff with a text of its own, which says why and what to do.
func CutOff(format string, args ...any) error { return cutOffError(fmt.Sprintf(format, args...)) }

type cutOffError string

func (e cutOffError) Error() string        { return string(e) }
func (e cutOffError) Is(target error) bool { return target == ErrCutOff }
