// Package up has the commands that run nodes on this host: up, down and fixture.
//
// Read next: cli/internal/process/supervisor.
package up
