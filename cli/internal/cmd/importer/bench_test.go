package importer

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// BenchmarkMillionRows imports a million rows into three nodes, exports them, and compares.
func BenchmarkMillionRows(b *testing.B) {
	for _, f := range []struct{ format, header, row string }{
		{"jsonl", "", `{"key":"user/%07d","value":"%064d"}` + "\n"},
		{"csv", "key,value\n", "user/%07d,%064d\n"},
	} {
		b.Run(f.format, func(b *testing.B) {
			text := []byte(f.header)
			for i := range 1_000_000 {
				text = fmt.Appendf(text, f.row, i, i)
			}
			c, in := start(b, ""), write(b, "in."+f.format, string(text))
			out := filepath.Join(b.TempDir(), "out."+f.format)
			var importing, exporting time.Duration
			for b.Loop() {
				begin := time.Now()
				c.run(exit.OK, "import", in)
				middle := time.Now()
				c.run(exit.OK, "export", "kv", out, "--force")
				importing, exporting = importing+middle.Sub(begin), exporting+time.Since(middle)
			}
			if got, err := os.ReadFile(out); err != nil || !bytes.Equal(got, text) {
				b.Fatalf("the export differs from the input; error: %v", err)
			}
			b.ReportMetric(importing.Seconds()/float64(b.N), "s/import")
			b.ReportMetric(exporting.Seconds()/float64(b.N), "s/export")
		})
	}
}
