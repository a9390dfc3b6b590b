//go:build !race

package rowtype_test

import "testing"

func TestCheckDoesNotAllocate(t *testing.T) {
	typ, data := compiled(t, classes, "Event[]"), encoded(t, `[{"kind":"b","tags":["x"]}]`)
	if n := testing.AllocsPerRun(10, func() { verdict(typ, data) }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}
