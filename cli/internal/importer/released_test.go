//go:build released

package importer

// These tests run the clients of 0.5 and 0.6. .ci/released-clients builds them, and sets
// TIDELOCK_05 and TIDELOCK_06 to their directories.

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// runReleased runs raft-client from the directory that a variable names.
func (c *cluster) runReleased(variable string, words ...string) (isOK bool, text string) {
	dir := os.Getenv(variable)
	if dir == "" {
		c.t.Fatalf("%s is not set; run make released", variable)
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, filepath.Join(dir, "raft-client"),
		append(words, "--endpoints", c.Endpoints(), "--timeout", "1m")...)
	command.Stdin = strings.NewReader(c.input)
	out, err := command.CombinedOutput()
	if command.ProcessState == nil || ctx.Err() != nil {
		c.t.Fatalf("%s: %v", variable, err)
	}
	return err == nil, string(out)
}

func (g *generated) loadReleased(variable string, s sample, first int) outcome {
	g.input = s.text(first)
	isOK, text := g.runReleased(variable, "import", "-", "--command", s.command)
	return outcome{isOK, g.take(), text}
}

// plain returns a value as 0.5 sends it: without null in objects, and with [] for {}.
func plain(v any) any {
	switch v := v.(type) {
	case object:
		o := withoutNulls(v)
		for name := range o {
			o[name] = plain(o[name])
		}
		if len(o) > 0 {
			return o
		}
		return []any{}
	case []any:
		list := []any{}
		for _, item := range v {
			list = append(list, plain(item))
		}
		return list
	}
	return v
}

func plainCalls(calls []object) (plainer []object) {
	for _, call := range calls {
		plainer = append(plainer, plain(call).(object))
	}
	return plainer
}

// TestReleasedVersionsLoadGeneratedFilesAlike: what 0.5 has loaded gives the same calls, unless
// 0.6 takes its values for fields. What only 0.6 has loaded gives the calls of 0.6.
func TestReleasedVersionsLoadGeneratedFilesAlike(t *testing.T) {
	t.Parallel()
	eachSample(t, func(g *generated, s sample) string {
		got, old := g.load(s, 0), g.loadReleased("TIDELOCK_05", s, 0)
		last := g.loadReleased("TIDELOCK_06", s, 0)
		passesFields := func() bool { // 0.6 decides by the first row
			for first := range s.rows {
				if g.loadReleased("TIDELOCK_06", s, first).made(s.fieldCalls()) {
					return true
				}
			}
			return false
		}
		refusesAnOrder := func() bool {
			for first := range s.rows {
				if !g.loadReleased("TIDELOCK_06", s, first).isLoaded {
					return true
				}
			}
			return false
		}
		isAsOld := got.isLoaded && old.made(plainCalls(got.calls))
		isAsLast := got.isLoaded && last.made(got.calls)
		switch {
		case isAsOld && isAsLast:
			return "as in 0.5 and 0.6"
		case isAsOld && strings.Contains(last.text, "panic: "):
			return "as in 0.5; 0.6 crashes"
		case isAsOld && !last.isLoaded:
			return "as in 0.5; 0.6 refuses"
		case isAsOld && s.dropsValues(last.calls):
			return "as in 0.5; 0.6 passes nothing in place of the value"
		case !got.isLoaded && !old.isLoaded && !last.isLoaded:
			return "refused by all"
		case got.isLoaded && !old.isLoaded && (isAsLast || !last.isLoaded):
			return "as in 0.6, or refused by it too; 0.5 refuses"
		case got.made(s.fieldCalls()) && isAsLast:
			return "by fields as in 0.6; 0.5 passes the whole value"
		case got.made(s.fieldCalls()) && passesFields():
			return "by fields as in 0.6 with another first row; 0.5 passes the whole value"
		case got.isAmbiguous() && passesFields():
			return "ambiguous; 0.5 and 0.6 differ"
		case got.isAmbiguous() && refusesAnOrder():
			return "ambiguous; 0.6 refuses it with some first row"
		}
		t.Errorf("%vgot %+v\n0.5: %+v\n0.6: %+v", s, got, old, last)
		return "wrong"
	})
}

// dropsValues reports whether each call has the whole value, or nothing for its parameter.
func (s sample) dropsValues(calls []object) bool {
	for i, want := range s.wholeCalls() {
		for name, v := range want {
			if got := calls[i][name]; got != nil && !reflect.DeepEqual(got, v) {
				return false
			}
		}
	}
	return true
}
