package main

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// entry matches an allowed difference: the commit of a release, a program, and its check.
var entry = regexp.MustCompile(`^([0-9a-f]{7,40}) (\S+): (\S.*)$`)

// allowances has the checks that may differ, by the id of their program.
type allowances map[string][]string

// parseAllowed returns the entries for one release. Each entry, of any release, must be in a
// paragraph that begins with a comment, which is its reason.
func parseAllowed(text, commit string) (allowances, error) {
	allowed, hasReason := allowances{}, false
	for i, line := range strings.Split(text, "\n") {
		found := entry.FindStringSubmatch(line)
		switch {
		case strings.TrimSpace(line) == "":
			hasReason = false
		case strings.HasPrefix(line, "#"):
			hasReason = hasReason || strings.Trim(line, "# \t") != ""
		case found == nil:
			return nil, fmt.Errorf("line %d: got %q, want COMMIT PROGRAM: CHECK", i+1, line)
		case !hasReason:
			return nil, fmt.Errorf("line %d: the entry has no reason in a comment above it", i+1)
		case strings.HasPrefix(commit, found[1]):
			allowed[found[2]] = append(allowed[found[2]], found[3])
		}
	}
	return allowed, nil
}

// checkPrograms returns an error for the entries whose program the release does not have.
func (a allowances) checkPrograms(programs []program) (err error) {
	for _, id := range slices.Sorted(maps.Keys(a)) {
		if !slices.ContainsFunc(programs, func(p program) bool { return p.id() == id }) {
			err = errors.Join(err, fmt.Errorf("%s is allowed to differ, but is no program", id))
		}
	}
	return err
}
