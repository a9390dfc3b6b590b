package relay

import (
	"encoding/hex"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// samples returns a frame of each form, and its bytes in a piece.
func samples() map[string]*frame {
	return map[string]*frame{
		"03001400" + "010102030405" + "0600a175a163" + "070a080901" + "646174": encodeCall(1, opRequest,
			&core.Request{
				Group: 2, Kind: 3, Level: 4, AtLeast: 5, MaxStale: 6, User: "u", Claims: "c", Checked: 7,
				Trace: &core.Trace{High: 8, Low: 9, Span: 10, Sampled: true}, Data: []byte("dat"),
			}),
		"03000500" + "0102030076": encodeReply(1,
			&core.Reply{Index: 2, Leader: 3, Result: core.Result{Value: []byte("v")}}),
		"03000700" + "01000001a1636d": encodeReply(1,
			&core.Reply{Result: core.Result{Failure: &core.Failure{Code: "c", Message: "m"}}}),
		"03000700" + "01000002030474": encodeReply(1, &core.Reply{
			Err: &wordedError{"t", []error{core.ErrBusy, &core.NotLeaderError{Leader: 4}}},
		}),
	}
}

func pieceOf(f *frame) []byte {
	var c channel
	c.put(laneOrdered, f)
	return c.cut()
}

func TestFormatIsStable(t *testing.T) {
	for want, f := range samples() {
		if got := hex.EncodeToString(pieceOf(f)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzPiece(f *testing.F) {
	for _, sample := range samples() {
		piece := pieceOf(sample)
		for n := range piece {
			f.Add(slices.Clone(piece[:n+1]))
		}
	}
	f.Add([]byte{typePiece, laneBulk, 1, 0xff, 0xff, 0xff, 0xff, 0x7f, 0})
	f.Add([]byte{typePiece, laneBulk, 1, 1, 0, laneBulk, 2, 0, 0, 0})
	f.Fuzz(func(t *testing.T, piece []byte) {
		if len(piece) == 0 || len(piece) > maxPieceBytes {
			return
		}
		c := newChannel(core.MsgRelay, 1, 2, "", 2*maxPieceBytes)
		_ = c.receive(&core.Message{Offset: 1, Data: piece}, func(frame []byte) error {
			_, _, _ = decodeCall(frame)
			_, _, _ = decodeReply(frame)
			return nil
		})
		if n := max(cap(c.partial[0]), cap(c.partial[1])); n > c.maxFrameBytes {
			t.Errorf("%d bytes are kept for a frame", n)
		}
	})
}
