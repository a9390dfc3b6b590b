package bus

import (
	"encoding/gob"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

// TestConformance uses the broker at $BROKER, or else starts a toy.
func TestConformance(t *testing.T) {
	broker := os.Getenv("BROKER")
	if broker == "" {
		broker = startBroker(t)
	}
	transporttest.Plugin("bus", map[string]string{"broker": broker}).Run(t)
}

// startBroker starts a broker for connect.go, and returns its address. The first letter of a
// connection subscribes to its topic, and comes back.
func startBroker(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	var subscribers sync.Map
	serve := func(conn net.Conn) {
		defer conn.Close()
		for in, isFirst := gob.NewDecoder(conn), true; ; isFirst = false {
			var letter struct { // as in connect.go, which you may have replaced
				Topic  string
				Packet []byte
			}
			if in.Decode(&letter) != nil {
				return
			}
			if isFirst {
				subscribers.Store(letter.Topic, gob.NewEncoder(conn))
			}
			if out, ok := subscribers.Load(letter.Topic); ok {
				_ = out.(*gob.Encoder).Encode(letter) // the subscriber may have left
			}
		}
	}
	go func() { // ends with the listener, and each serve with its client
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serve(conn)
		}
	}()
	return listener.Addr().String()
}
