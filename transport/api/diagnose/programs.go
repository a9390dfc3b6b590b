package diagnose

import "slices"

// Step.Command begins with the name of a link, where the manual of 0.9 promises that to programs.
// The rules and all text for people say tidelock.
const (
	clientLink = "raft-client"
	nodeLink   = "raft-node"
)

// ofClientLink are the commands of tidelock that Step.Command runs by clientLink.
var ofClientLink = []string{
	"access", "calls", "cluster", "machine", "role", "script", "status", "timers", "timezones",
	"token", "user",
}

// byLink returns a command in the form of Step.Command.
func byLink(c []string) []string {
	switch {
	case begins(c, "tidelock", "node"):
		return slices.Concat([]string{nodeLink}, c[2:])
	case len(c) > 1 && c[0] == "tidelock" && slices.Contains(ofClientLink, c[1]):
		return slices.Concat([]string{clientLink}, c[1:])
	}
	return c
}

// asTyped is the inverse of byLink.
func asTyped(c []string) []string {
	switch {
	case begins(c, nodeLink):
		return slices.Concat([]string{"tidelock", "node"}, c[1:])
	case begins(c, clientLink):
		return slices.Concat([]string{"tidelock"}, c[1:])
	}
	return c
}

// begins reports whether a command begins with some words.
func begins(c []string, words ...string) bool {
	return len(c) >= len(words) && slices.Equal(c[:len(words)], words)
}
