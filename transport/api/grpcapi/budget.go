package grpcapi

import (
	"runtime"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// codec is gRPC's codec, but counts large messages in a budget until they are sent. gRPC queues a
// message and returns, so the end of a handler does not tell when that is.
type codec struct {
	encoding.CodecV2
	budget *core.Budget
}

func newCodec(b *core.Budget) codec { return codec{encoding.GetCodecV2(protocodec.Name), b} }

// Marshal implements encoding.CodecV2.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	data, err := c.CodecV2.Marshal(v)
	n := data.Len()
	if err != nil || n <= core.SmallBytes {
		return data, err
	}
	c.budget.Add(n)
	release := sync.OnceFunc(func() { c.budget.Add(-n) })
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool()) // does not copy a single buffer
	data.Free()
	bytes := new(whole.ReadOnlyData())
	// gRPC does not free all buffers of a connection that fails.
	runtime.AddCleanup(bytes, func(f func()) { f() }, release)
	return mem.BufferSlice{mem.NewBuffer(bytes, onFree(func() { release(); whole.Free() }))}, nil
}

// onFree is the pool of one buffer. It is called when that is freed.
type onFree func()

// Get implements mem.BufferPool.
func (onFree) Get(n int) *[]byte { return new(make([]byte, n)) }

// Put implements mem.BufferPool.
func (f onFree) Put(*[]byte) { f() }

// budgeted is a stream that refuses large messages while a budget is exceeded.
type budgeted struct {
	grpc.ServerStream
	budget *core.Budget
}

// SendMsg implements grpc.ServerStream.
func (s budgeted) SendMsg(m any) error {
	if err := api.CheckBudget(s.budget, sizeOf(m)); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// sizeOf returns the encoded size of a message.
func sizeOf(v any) int {
	m, _ := v.(proto.Message)
	return proto.Size(m)
}
