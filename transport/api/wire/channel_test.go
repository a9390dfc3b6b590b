package wire_test

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

func TestFramesOfChannelsHaveTheirFormat(t *testing.T) {
	shop := wire.Binding{Wait: 750 * time.Millisecond, Machine: "shop"}
	for want, got := range map[string][]byte{
		"\x00\x00\x00\x0f\x96\x07\x10\x00\x00\x00\xc4\x07" + goldenBinding: wire.AppendBind(nil, 7, shop),

		"\x00\x00\x00\x08\x96\x07\x11\x00\x00\x00\xc4\x00":         wire.AppendSelect(nil, 7),
		"\x00\x00\x00\x08\x96\x07\x12\x00\x00\x00\xc4\x00":         wire.AppendUnbind(nil, 7),
		"\x00\x00\x00\x08\x96\x01\x13\x00\x00\x00\xc4\x00":         wire.AppendPing(nil),
		"\x00\x00\x00\x0a\x98\x00\x0c\x00\xa0\x07\xa0\xa0\xc4\x00": wire.AppendChannel(nil, 7),
	} {
		if string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func FuzzDecodeBinding(f *testing.F) {
	for _, seed := range []string{goldenBinding, goldenBinding[:5], goldenBinding + "x", ""} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		b, err := wire.DecodeBinding(src)
		if err == nil && !bytes.Equal(src, b.Append(nil)) ||
			err != nil && (!errors.Is(err, wire.ErrMalformed) || string(src) == goldenBinding) {
			t.Errorf("%q is decoded as %v, %v", src, b, err)
		}
	})
}
