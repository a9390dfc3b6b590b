package wire_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

const goldenBinding = "\x02\xee\x04shop"

func TestBindingHasItsFormat(t *testing.T) {
	want := wire.Binding{Wait: 750 * time.Millisecond, Machine: "shop"}
	got, err := wire.ReadBinding(bytes.NewBufferString(goldenBinding))
	if encoded := want.Append(nil); string(encoded) != goldenBinding || got != want || err != nil {
		t.Errorf("encoded %q, decoded %v, %v", encoded, got, err)
	}
}

func FuzzReadBinding(f *testing.F) {
	f.Add([]byte(goldenBinding))
	f.Add([]byte(goldenBinding[:5]))
	f.Add([]byte{0, 1, 0})
	f.Fuzz(func(t *testing.T, src []byte) {
		b, err := wire.ReadBinding(bytes.NewReader(src))
		if err == nil && (b.Machine == "" || !bytes.HasPrefix(src, b.Append(nil))) {
			t.Errorf("%q is decoded as %v", src, b)
		}
	})
}
