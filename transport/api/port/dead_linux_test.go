package port

import (
	"net"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestKernelEndsDeadConnections(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := New(l, Config{})
	defer p.Close()
	served := p.Share(core.Protocol{})
	p.Start()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, _ = client.Write([]byte("TLK"))
	link, err := served.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer link.Close()
	raw, _ := link.(*conn).Conn.(syscall.Conn).SyscallConn()
	var ms int
	_ = raw.Control(func(fd uintptr) {
		ms, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout)
	})
	if err != nil || ms != 25_000 {
		t.Errorf("got %d ms, %v", ms, err)
	}
}
