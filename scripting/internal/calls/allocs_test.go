//go:build !race

package calls

import "testing"

func TestUnwrappingOneFunctionAllocatesNothing(t *testing.T) {
	put := call("put", "k", "v")
	for _, text := range []string{put, call("@wait", put), call("@route", "POST /")} {
		request, n := []byte(text), 0
		allocations := testing.AllocsPerRun(100, func() {
			for f := range Functions(request, false) {
				n += len(f.Name)
			}
		})
		if allocations > 0 || n == 0 {
			t.Errorf("%q: got %v allocations and %d bytes of names", text, allocations, n)
		}
	}
}
