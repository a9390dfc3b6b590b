package testcluster

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"sync"
)

// The range of FreePorts, unless it overlaps with the ephemeral ports of the system. It begins
// above the fixed ports of make released.
const lowestPort, highestPort = 25000, 30000

// minPorts is the minimum size of the range of FreePorts.
const minPorts = 1000

// dialed has the range of ephemeral ports on Linux.
const dialed = "/proc/sys/net/ipv4/ip_local_port_range"

// portsBeside returns a range lo … hi-1 without ephemeral ports: the usual one, or the ports below
// or above the ephemeral ones. If fewer than minPorts are left, it returns the usual range.
func portsBeside(dialed string) (lo, hi int) {
	var first, last int
	n, _ := fmt.Sscan(dialed, &first, &last) // the text is empty on other systems
	if n < 2 || first >= highestPort || last < lowestPort {
		return lowestPort, highestPort
	}
	if lo, hi = 1024, first; hi-lo < 65535-last {
		lo, hi = last+1, 65536
	}
	if hi-lo < minPorts {
		return lowestPort, highestPort
	}
	return lo, hi
}

// maxTries bounds the attempts for each port.
const maxTries = 100

// registry keeps the sockets of reserve from being closed by the garbage collector.
var registry sync.Map

// FreePorts returns TCP ports of 127.0.0.1 that are free now. The system does not assign them to
// other programs, and FreePorts does not return them again, in any process, until this one ends.
func FreePorts(n int) ([]int, error) {
	var free []int
	text, _ := os.ReadFile(dialed) // exists on Linux only
	lo, hi := portsBeside(string(text))
	for range maxTries * n {
		if port := lo + rand.IntN(hi-lo); reserve(port) {
			free = append(free, port)
		}
		if len(free) == n {
			return free, nil
		}
	}
	return nil, fmt.Errorf("cannot find %d free ports from %d to below %d", n, lo, hi)
}

// reserve reports whether a TCP port is free and was not reserved before. The reservation is the
// UDP port of the same number, so it holds while a node is stopped, and ends with the process.
func reserve(port int) bool {
	address := fmt.Sprintf("127.0.0.1:%d", port)
	reservation, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	registry.Store(port, reservation)
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}
