package wire

import (
	"bytes"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// VersionChannels is the version of the protocol in which one connection has many channels. A
// channel is like a connection of VersionMachine, or of VersionOrigin for core.DefaultMachine: it
// has its own Origin, window, request ids and final reply.
//
// No Origin follows the Welcome. These frames manage the channels; their other fields are zero:
//
//	request   id        data      meaning
//	OpBind    channel   Binding   opens a channel, with a higher number than any before
//	OpSelect  channel             the requests that follow belong to the channel
//	OpUnbind  channel             closes the channel; replies that are due are discarded
//	OpPing    1                   asks the server to send any frame
//
//	reply            id   index     meaning
//	OutcomeChannel   0    channel   the replies that follow belong to the channel
//
// The first reply of a channel has id zero and OutcomeOrigin. The client waits for it before it
// selects the channel. If that Origin has a refusal, the channel ends. After NoChannel, the client
// opens a connection for the machine instead, so that no client can keep the others out.
//
// Any other reply with id zero ends the channel. After OutcomeClosed, requests without a reply were
// not carried out; after another outcome, they may have been. The server may end an idle channel.
// Both sides ignore the frames of a channel that has ended. Channel zero is the connection itself,
// and has only the final reply.
//
// A request beyond the window of its channel gets OutcomeBusy, so that the server can go on reading
// the requests of other channels.
const VersionChannels = 4

// AppendBind appends a request that opens a channel to dst.
func AppendBind(dst []byte, channel uint64, b Binding) []byte {
	return (&Request{ID: channel, Op: OpBind, Data: b.Append(nil)}).AppendFrame(dst)
}

// AppendSelect appends to dst the frame that precedes the requests of a channel.
func AppendSelect(dst []byte, channel uint64) []byte {
	return (&Request{ID: channel, Op: OpSelect}).AppendFrame(dst)
}

// AppendUnbind appends a request that closes a channel to dst.
func AppendUnbind(dst []byte, channel uint64) []byte {
	return (&Request{ID: channel, Op: OpUnbind}).AppendFrame(dst)
}

// AppendPing appends a request for any frame to dst.
func AppendPing(dst []byte) []byte { return (&Request{ID: 1, Op: OpPing}).AppendFrame(dst) }

// AppendChannel appends to dst the frame that precedes the replies of a channel.
func AppendChannel(dst []byte, channel uint64) []byte {
	return (&Reply{Outcome: OutcomeChannel, Index: core.Index(channel)}).AppendFrame(dst)
}

// DecodeBinding decodes the data of an OpBind. The error wraps ErrMalformed.
func DecodeBinding(src []byte) (Binding, error) {
	r := bytes.NewReader(src)
	b, err := ReadBinding(r)
	if err != nil || r.Len() > 0 {
		return Binding{}, fmt.Errorf("%w binding of %d bytes", ErrMalformed, len(src))
	}
	return b, nil
}
