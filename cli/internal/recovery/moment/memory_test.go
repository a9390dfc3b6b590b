package moment

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"
)

const mib = 1 << 20

func gaugeOf(bytes int64) *gauge { return newGauge(func() limit { return limit{bytes, "a test"} }) }

func TestOnlyAStateThatCannotFitIsRefusedBeforehand(t *testing.T) {
	large := Report{Index: 30, Time: 30e9, Size: 4000 * mib}
	for _, c := range []struct {
		snapshot int64
		report   Report
		moment   Moment
		copies   int
		want     string // in the error or the warning
	}{
		{800 * mib, Report{}, Moment{Before: 20}, 0, ""},
		{950 * mib, Report{}, Moment{Before: 20}, 0, "at least 950 MiB of memory, but this process " +
			"may use 1000 MiB (a test)"},
		{500 * mib, Report{}, Moment{Before: 20}, 2, "2 copies of the machine need at least 1000 MiB"},
		{0, large, Moment{IsLatest: true}, 0, "at least 2.0 GiB"},
		{0, large, Moment{At: time.Unix(30, 0)}, 0, "at least 2.0 GiB"},
		{0, large, Moment{Before: 30}, 0, "at least 1.9 GiB"},
		{0, large, Moment{Before: 7}, 0, "warning: the replay may need about 3.9 GiB"},
		{0, large, Moment{At: time.Unix(7, 0)}, 0, "warning: "},
	} {
		s := span(5, 30, 0)
		s.Meta.Snapshot.Size, s.Report = c.snapshot, c.report
		var got strings.Builder
		o := Options{Copies: c.copies, Warnings: &got}
		r, err := open(t.Context(), []Span{s}, c.moment, o, gaugeOf(1000*mib))
		if err == nil {
			_ = r.Player.Close()
		} else {
			got.WriteString(err.Error())
		}
		if text := got.String(); !strings.Contains(text, c.want) || c.want == "" && text != "" ||
			errors.Is(err, ErrMemory) != strings.Contains(c.want, "at least") {
			t.Errorf("%+v: got %q, %v", c, text, err)
		}
	}
}

func TestReplayThatOutgrowsItsMemoryTriesNoOtherSpan(t *testing.T) {
	loads := 0
	loaded := span(5, 30, 0)
	loaded.Body = func() (io.ReadCloser, error) {
		loads++
		return io.NopCloser(strings.NewReader("state")), nil
	}
	for _, s := range []Span{span(0, 30, 0), loaded} {
		_, err := open(t.Context(), []Span{s, s}, Moment{Before: 20}, Options{}, gaugeOf(mib))
		if !errors.Is(err, ErrMemory) || !strings.HasPrefix(err.Error(), "the replay needs more than") {
			t.Errorf("got %v, want ErrMemory", err)
		}
	}
	if loads != 1 {
		t.Errorf("got %d loads of the snapshot, want 1", loads)
	}
}

func BenchmarkCheckMemory(b *testing.B) {
	r := Replay{replay: replay{memory: newGauge(findLimit)}}
	b.ReportAllocs()
	for b.Loop() {
		if err := r.memory.check(); err != nil {
			b.Fatal(err)
		}
	}
}
