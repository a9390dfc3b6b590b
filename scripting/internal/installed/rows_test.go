//go:build !race

package installed

import (
	"fmt"
	"strings"
	"testing"
)

// TestSharedClassIsReadOnce compares allocations, since no step pays for the time of loading types.
func TestSharedClassIsReadOnce(t *testing.T) {
	var head, parameters strings.Builder
	head.WriteString("-- tidelock: check types\n")
	for i := range 200 {
		fmt.Fprintf(&head, "---@class C%d\n---@field next C%d[]\n", i, (i+1)%200)
		fmt.Fprintf(&parameters, "---@param v C%d\nc.f%[1]d = function(v) end\n", i)
	}
	head.WriteString("---@class Wrong\n" + strings.Repeat("---@field a Missing\n", 200) +
		"\n---@type tidelock.Map<C0>\nlocal m = state.map('m', { checked = true })\n" +
		"local c = { p = function() end }\n")
	allocations := func(body string) float64 {
		text := []byte(head.String() + body + "\nreturn { name = 's', version = 1, commands = c }")
		return testing.AllocsPerRun(1, func() {
			if _, _, err := Load("s.lua", text, 11, 0, LocalLinks(nil)); err != nil {
				t.Fatal(err)
			}
		})
	}
	const maps = "for i = 1, 200 do\n---@type tidelock.Map<TYPE>\nlocal m = state.map('m' .. i) end"
	for _, body := range []string{
		strings.Replace(maps, "TYPE", "C0", 1),
		strings.Replace(maps, "TYPE", "Wrong", 1),
		parameters.String(),
	} {
		small := strings.NewReplacer("<C0>", "<any>", "<Wrong>", "<any>", " v C", " v any C").
			Replace(body)
		if got, base := allocations(body), allocations(small); got > 2*base {
			t.Errorf("%.60q: got %.0f allocations, and %.0f without the classes", body, got, base)
		}
	}
}
