package bus

import (
	"encoding/gob"
	"net"
)

// letter is what the broker of plugins_guide_test.go forwards.
type letter struct {
	Topic  string
	Packet []byte
}

type gobClient struct {
	conn net.Conn
	out  *gob.Encoder
}

// connect is the function that the page on writing plugins leaves to its reader.
func connect(broker, topic string, receive func(packet []byte)) (client, error) {
	conn, err := net.Dial("tcp", broker)
	if err != nil {
		return nil, err
	}
	c, in := gobClient{conn, gob.NewEncoder(conn)}, gob.NewDecoder(conn)
	if err = c.Publish(topic, nil); err == nil {
		err = in.Decode(new(letter))
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	go func() { // ended by Close
		for l := new(letter); in.Decode(l) == nil; l = new(letter) {
			receive(l.Packet)
		}
	}()
	return c, nil
}

func (c gobClient) Publish(topic string, packet []byte) error {
	return c.out.Encode(letter{topic, packet})
}

func (c gobClient) Close() { _ = c.conn.Close() }
