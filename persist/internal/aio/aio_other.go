//go:build !linux

package aio

// Syncer exists only on Linux. No file implements File on this system.
type Syncer struct{}

// New returns ErrRefused.
func New() (*Syncer, error) { return nil, ErrRefused }

// Close does nothing.
func (*Syncer) Close() {}
