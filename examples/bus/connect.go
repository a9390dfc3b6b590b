package bus

import (
	"context"
	"encoding/gob"
	"net"
	"sync/atomic"
	"time"
)

// letter is what the toy broker of bus_test.go forwards.
type letter struct {
	Topic  string
	Packet []byte
}

type gobClient struct {
	broker, topic string
	out           atomic.Pointer[gob.Encoder]
	ctx           context.Context // ends with Close
	cancel        context.CancelFunc
}

// connect subscribes to a topic, and returns once the broker has confirmed that. It calls receive
// for one packet at a time, in order, and does not reuse the packet's memory. The client reconnects
// until Close. It calls changed with the error when it loses the broker, and with nil when it has
// subscribed again.
func connect(broker, topic string, receive func([]byte), changed func(error)) (client, error) {
	c := &gobClient{broker: broker, topic: topic}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	in, err := c.subscribe()
	if err != nil {
		c.Close()
		return nil, err
	}
	go func() { // ended by Close
		for c.ctx.Err() == nil {
			var l letter
			err := in.Decode(&l)
			if err == nil {
				receive(l.Packet)
				continue
			}
			changed(err)
			for retry := time.Tick(50 * time.Millisecond); err != nil && c.ctx.Err() == nil; <-retry {
				in, err = c.subscribe()
			}
			changed(nil)
		}
	}()
	return c, nil
}

// subscribe makes a connection, and returns the letters that arrive on it.
func (c *gobClient) subscribe() (*gob.Decoder, error) {
	conn, err := new(net.Dialer).DialContext(c.ctx, "tcp", c.broker)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	in, out := gob.NewDecoder(conn), gob.NewEncoder(conn)
	if err = out.Encode(letter{Topic: c.topic}); err == nil {
		err = in.Decode(new(letter))
	}
	c.out.Store(out)
	return in, err
}

func (c *gobClient) Publish(topic string, packet []byte) error {
	return c.out.Load().Encode(letter{topic, packet})
}

func (c *gobClient) Close() { c.cancel() }
