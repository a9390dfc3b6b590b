package call

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAStalledOutputNeedsAFile(t *testing.T) {
	for _, stall := range []time.Duration{maxStall / 2, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			b, end, began := newBuffer(t.Context()), errors.New("the end"), time.Now()
			defer b.close()
			var took time.Duration
			go func() {
				for _, piece := range []string{"ab", "cd", "ef"} {
					b.Write([]byte(piece))
				}
				took = time.Since(began)
				b.closeWrite(end)
			}()
			b.Read(make([]byte, 1))
			<-time.After(stall)
			rest, err := io.ReadAll(b)
			if string(rest) != "bcdef" || err != end || took > maxStall ||
				(b.spill.File != nil) != (stall > maxStall) {
				t.Errorf("after %v: got %q and %v; the writer took %v, and the file has %d bytes", stall,
					rest, err, took, b.size)
			}
		})
	}
}
