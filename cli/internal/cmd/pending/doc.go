// Package pending has the groups of commands for what a running script waits for: timers, calls,
// and timezones, whose rules say when a timer is due.
package pending
