package grpcapi

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/internal/replies"
)

const (
	// firstBytes is the first size of the buffer for a message, unless that is shorter.
	firstBytes = 16 << 10
	// partBytes is read or written within api.StallTime.
	partBytes = 64 << 10
	// maxTreeBytes bounds the requests that are decoded into generated types: those without
	// arguments for the machine. Such a tree has up to treeFactor times the size of its message.
	maxTreeBytes, treeFactor = 8 * core.MaxChangeBytes, 64
	// inflaterBytes is the memory of a decompressor.
	inflaterBytes = 64 << 10
	// freeBytes is the size up to which a reply is not refused: the refusal would be no smaller.
	freeBytes = 256
	// leastBytes is the least capacity of a buffer that gRPC returns to its pool.
	leastBytes = 1<<10 + 1
)

// source is what the grpc.ServerTransportStream of a call has beside that interface. RecvMsg would
// buffer and decompress a whole message before it can be counted.
type source interface {
	ReadMessageHeader(p []byte) error // fills p, of any length
	RecvCompress() string
	WriteStatus(*status.Status) error // ends the call, and its reads
}

var errLargeMessage = fmt.Errorf("%w: a message has at most %d bytes", core.ErrTooLarge,
	api.MaxBodyBytes)

// stalled returns the error for a request that has not arrived in time.
func (x *exchange) stalled() error {
	if x.isHurried.Load() {
		return api.ErrSlow
	}
	return &statusError{codes.DeadlineExceeded, "stalled",
		fmt.Sprintf("less than %d bytes of the request arrived in %v", partBytes, api.StallTime)}
}

// receive reads the next message, and counts it in the budget as it arrives. Unless the client may
// send several, it also reads the end of the request.
func (x *exchange) receive() ([]byte, error) {
	from, ok := grpc.ServerTransportStreamFromContext(x.ctx).(source)
	if !ok {
		return nil, errors.New("this version of google.golang.org/grpc cannot read a message in parts")
	}
	stall := time.AfterFunc(api.StallTime, func() {
		_ = from.WriteStatus(status.Convert(x.explain(x.stalled())))
	})
	defer stall.Stop()
	if x.takesMany {
		stall.Stop()
	}
	head := make([]byte, 5) // is compressed 1 | length 4
	if err := from.ReadMessageHeader(head); err == io.EOF && x.takesMany {
		return nil, err
	} else if err != nil {
		return nil, x.readError(err)
	}
	data, err := x.readMessage(from, binary.BigEndian.Uint32(head[1:]), stall)
	if err != nil {
		return nil, err
	}
	if isCompressed := head[0] != 0; isCompressed {
		if data, err = x.inflate(from.RecvCompress(), data); err != nil {
			return nil, err
		}
	}
	if x.takesMany {
		return data, nil
	}
	switch err := from.ReadMessageHeader(head); {
	case err == nil:
		return nil, api.Malformed("the method takes one message")
	case err != io.EOF:
		return nil, x.readError(err)
	case !stall.Stop(): // the client is told that nothing was carried out
		return nil, x.stalled()
	}
	return data, nil
}

// readMessage reads n bytes into a buffer that grows with those that have arrived.
func (x *exchange) readMessage(from source, n uint32, stall *time.Timer) (data []byte, err error) {
	if n > api.MaxBodyBytes {
		return nil, errLargeMessage
	}
	for size := int(n); len(data) < size; {
		if data, err = x.grow(data, size, size); err != nil {
			return nil, err
		}
		part, patience := 8*partBytes, 8*api.StallTime // so much the client may send ahead
		if size > firstBytes && x.hold.Budget.IsShort() {
			part, patience = partBytes, api.SlowTime
		}
		if size > firstBytes || x.takesMany {
			if !stall.Stop() && !x.takesMany {
				return nil, x.stalled()
			}
			x.isHurried.Store(part == partBytes)
			stall.Reset(patience)
		}
		end := min(cap(data), len(data)+part)
		if err := from.ReadMessageHeader(data[len(data):end]); err != nil {
			return nil, x.readError(err)
		}
		data = data[:end]
	}
	return data, nil
}

// grow returns data with room for more, up to most bytes. size is that of the message, if known.
func (x *exchange) grow(data []byte, most, size int) ([]byte, error) {
	if len(data) < cap(data) {
		return data, nil
	}
	n := min(max(4*len(data), firstBytes), most)
	if err := x.hold.Buffer(n, max(n, size)); err != nil {
		return nil, err
	}
	x.hold.Set(x.hold.Bytes() - len(data))
	return append(make([]byte, 0, n), data...), nil
}

// readError returns the error for a request that has not arrived whole.
func (x *exchange) readError(err error) error {
	if body, ok := x.ctx.Value(bodyKey{}).(*countedBody); ok && body.isRefused.Load() {
		return x.hold.Budget.Refusal()
	}
	if x.ctx.Err() != nil {
		return x.ctx.Err()
	}
	return api.Malformed("read message: %v", err)
}

// inflate decompresses a message by a compressor that the program has registered.
func (x *exchange) inflate(name string, packed []byte) (data []byte, err error) {
	compressor := encoding.GetCompressor(name)
	if compressor == nil {
		return nil, api.Malformed("a compressed message, but grpc-encoding is %.64q", name)
	}
	if err := x.hold.Take(inflaterBytes, len(packed)); err != nil {
		return nil, err
	}
	r, err := compressor.Decompress(bytes.NewReader(packed))
	for err == nil && len(data) <= api.MaxBodyBytes {
		if data, err = x.grow(data, api.MaxBodyBytes+1, 0); err != nil {
			return nil, err
		}
		var n int
		n, err = r.Read(data[len(data):cap(data)])
		data = data[:len(data)+n]
	}
	switch {
	case len(data) > api.MaxBodyBytes:
		return nil, errLargeMessage
	case err != io.EOF:
		return nil, api.Malformed("decompress message: %v", err)
	}
	x.hold.Set(x.hold.Bytes() - inflaterBytes - cap(packed))
	return data, nil
}

// RecvMsg implements grpc.ServerStream for the handlers with generated types.
func (x *exchange) RecvMsg(m any) error {
	x.hold.Release() // the message before has been answered
	data, err := x.receive()
	if err != nil {
		return err
	}
	if len(data) > maxTreeBytes {
		return fmt.Errorf("%w: the message has %d bytes, at most %d", core.ErrTooLarge, len(data),
			maxTreeBytes)
	}
	if err := x.hold.Take(treeFactor*len(data), len(data)); err != nil {
		return err
	}
	shallow := proto.UnmarshalOptions{RecursionLimit: 100} // or the stack would be the tree
	if err := shallow.Unmarshal(data, m.(proto.Message)); err != nil {
		return api.Malformed("decode message: %v", err)
	}
	return nil
}

// SendMsg implements grpc.ServerStream for the handlers with generated types.
func (x *exchange) SendMsg(m any) error {
	size := proto.Size(m.(proto.Message))
	return x.send(size, size, func(dst []byte) ([]byte, error) {
		return proto.MarshalOptions{}.MarshalAppend(dst, m.(proto.Message))
	})
}

// send sends the message of at most n bytes that build appends, if the budget has room. size is
// that of the reply before it is converted.
func (x *exchange) send(n, size int, build func(dst []byte) ([]byte, error)) error {
	if err := x.confirm(); err != nil {
		return err
	}
	before := x.hold.Bytes()
	if n > freeBytes {
		if err := replies.Allocate(&x.hold, x.kind, n, size, n); err != nil {
			return err
		}
	}
	data, err := build(make([]byte, 0, max(n, leastBytes)))
	if err != nil {
		x.hold.Set(before)
		return err
	}
	message := x.call.account.queue(data, queuedBytes+x.call.metadata,
		cmp.Or(x.machine.Name, core.DefaultMachine))
	x.hold.Set(before)
	return x.ServerStream.SendMsg(message)
}

// codec passes on the messages that exchange has encoded.
type codec struct{}

// Name implements encoding.CodecV2.
func (codec) Name() string { return protocodec.Name }

// Marshal implements encoding.CodecV2.
func (codec) Marshal(v any) (mem.BufferSlice, error) { return mem.BufferSlice{v.(mem.Buffer)}, nil }

// Unmarshal implements encoding.CodecV2.
func (codec) Unmarshal(mem.BufferSlice, any) error {
	return errors.New("grpcapi: internal error: unexpected call of Unmarshal")
}
