package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
)

// exitsFile has the exit codes of the guides of one release, relative to the checkout.
const exitsFile = "cli/internal/lab/compatible/exits.txt"

const exitsHead = "# The commands of the release's guides that do not exit with 0.\n" +
	"# make compatible RECORD=1 writes this file.\n"

// exits has the exit codes other than 0 that the release has given, by "PROGRAM: CHECK". With them,
// a guide that behaves as before need not run on the release. It is nil if none are recorded.
type exits map[string]string

// parseExits returns nil if the text is about another release.
func parseExits(text, commit string) exits {
	text, ok := strings.CutPrefix(text, exitsHead+commit+"\n")
	if !ok {
		return nil
	}
	e := exits{}
	for line := range strings.Lines(text) {
		code, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		e[name] = code
	}
	return e
}

func (e exits) format(commit string) string {
	var text strings.Builder
	text.WriteString(exitsHead + commit + "\n")
	for _, name := range slices.Sorted(maps.Keys(e)) {
		fmt.Fprintln(&text, e[name], name)
	}
	return text.String()
}

// agree reports whether each exit code of a run is known to be that of the release.
func (e exits) agree(p program, got checks) bool {
	for _, name := range got.names((*check).hasExit) {
		want, ok := e[p.idOf(name)]
		if !ok {
			want = "0"
		}
		if e == nil || got[name].exit != want {
			return false
		}
	}
	return true
}

// add notes the exit codes of a run of the release, all of whose checks must have passed.
func (e exits) add(p program, released checks) error {
	if failed := released.names((*check).hasFailed); len(failed) > 0 {
		detail := strings.Join(released[failed[0]].detail, "\n")
		return fmt.Errorf("%s fails on the release:\n%s", p.idOf(failed[0]), detail)
	}
	for _, name := range released.names((*check).hasExit) {
		if code := released[name].exit; code != "0" {
			e[p.idOf(name)] = code
		}
	}
	return nil
}

// record runs the guides on the release, and writes their exit codes to a file.
func record(programs []program, file string, o options) (err error) {
	guides := slices.DeleteFunc(programs, func(p program) bool { return p.part != "guides" })
	e := exits{}
	var mu sync.Mutex // for e and err
	each(guides, o.jobs, func(_ int, p program) {
		var released checks
		for _, grace := range graces {
			released = p.run(oldSide, attempt{grace: grace})
			if len(released.names((*check).hasFailed)) == 0 {
				break
			}
		}
		mu.Lock()
		defer mu.Unlock()
		err = errors.Join(err, e.add(p, released))
	})
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(e.format(o.commit)), 0o644)
}
