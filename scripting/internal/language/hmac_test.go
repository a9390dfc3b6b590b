package language

import (
	"os"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// BenchmarkHMAC compares HMAC-SHA-256 of 1 KiB in the library crypto with one in plain Lua.
func BenchmarkHMAC(b *testing.B) {
	plain, err := os.ReadFile("testdata/hmac.lua")
	if err != nil {
		b.Fatal(err)
	}
	before := string(plain) + `local key, s = ("k"):rep(32), ("s"):rep(1024)
		assert(hmac(key, s) == crypto.hmac("sha256", key, s))`
	for _, p := range []priced{
		{"8: library", before, `x = crypto.hmac("sha256", key, s)`},
		{"8: Lua", before, `x = hmac(key, s)`},
	} {
		_, name := p.since()
		b.Run(name, func(b *testing.B) {
			t := newTrial(b, p, 8)
			b.ReportAllocs()
			b.ResetTimer()
			b.ReportMetric(float64(t.run(b.N, lua.Value{}).Steps)/float64(b.N), "steps/op")
		})
	}
}
