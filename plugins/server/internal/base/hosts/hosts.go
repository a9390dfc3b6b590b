// Package hosts tells what host names and addresses mean on this machine: whether they are its own,
// and which line of /etc/hosts maps a name to loopback. Debian and Ubuntu have such a line for the
// name of the machine.
package hosts

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	// maxFileBytes bounds the part of the file that is read.
	maxFileBytes = 16 << 20
	// askTime bounds a lookup, and an attempt to connect.
	askTime = time.Second
)

// Machine is the network as a process sees it. All fields but OwnErr are required.
type Machine struct {
	File    string                     // the path of the hosts file
	Lookup  func(name string) []net.IP // nil: the name does not resolve
	Own     func() []net.IP            // the addresses of its interfaces, without loopback
	Answers func(hostPort string) bool // reports whether something listens there

	OwnErr error // why Own has no addresses; nil: they are known
}

// System returns the machine that this process runs on.
func System() Machine {
	ips, err := own()
	return Machine{
		File: "/etc/hosts", Lookup: lookup, Answers: answers,
		Own: func() []net.IP { return slices.Clone(ips) }, OwnErr: err,
	}
}

// Line is a line of the hosts file.
type Line struct {
	File   string
	Number int
	Text   string // without a comment
}

// String returns the line with its place: /etc/hosts:2 (127.0.1.1 db1).
func (l Line) String() string { return fmt.Sprintf("%s:%d (%s)", l.File, l.Number, l.Text) }

// IsLoopback reports whether a host means loopback on every machine.
func IsLoopback(host string) bool {
	name := "." + normal(host)
	return net.ParseIP(host).IsLoopback() || strings.HasSuffix(name, ".localhost") ||
		slices.Contains([]string{".localhost.localdomain", ".ip6-localhost", ".ip6-loopback"}, name)
}

// LoopbackLine returns the line that makes a listener on a name listen on loopback, if there is
// one. Of several lines, package net takes the first for IPv4. A host for which IsLoopback holds
// has none, and so has any if the file cannot be read.
func (m Machine) LoopbackLine(name string) (line Line, ok bool) {
	if IsLoopback(name) {
		return line, false
	}
	file, err := os.Open(m.File)
	if err != nil {
		return line, false
	}
	defer file.Close()
	isName := func(field string) bool { return normal(field) == normal(name) }
	lines := bufio.NewScanner(io.LimitReader(file, maxFileBytes))
	for n := 1; lines.Scan(); n++ {
		text, _, _ := strings.Cut(lines.Text(), "#")
		fields := strings.Fields(text)
		if len(fields) < 2 || !slices.ContainsFunc(fields[1:], isName) {
			continue
		}
		ip := net.ParseIP(fields[0])
		if ip.To4() != nil || ip != nil && line.Number == 0 {
			line, ok = Line{m.File, n, strings.Join(fields, " ")}, ip.IsLoopback()
		}
		if ip.To4() != nil {
			break
		}
	}
	return line, ok
}

func normal(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// IsRemote reports whether a host is another machine. A name that does not resolve is one.
func (m Machine) IsRemote(host string) bool {
	return !IsLoopback(host) && !slices.ContainsFunc(m.resolve(host), func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(m.Own(), ip.Equal)
	})
}

// Resolves reports whether a host is an IP address, or a name that has one now.
func (m Machine) Resolves(host string) bool { return len(m.resolve(host)) > 0 }

// IsUnserved reports whether other machines would reach this one at a host and port, and find
// nothing there, such as a proxy, that listens.
func (m Machine) IsUnserved(host, port string) bool {
	at := m.Own()
	if _, isOwnName := m.LoopbackLine(host); !isOwnName {
		resolved := m.resolve(host)
		at = slices.DeleteFunc(at, func(ip net.IP) bool {
			return !slices.ContainsFunc(resolved, ip.Equal)
		})
		if len(at) == 0 {
			return false
		}
	}
	return !slices.ContainsFunc(at, func(ip net.IP) bool {
		return m.Answers(net.JoinHostPort(ip.String(), port))
	})
}

func (m Machine) resolve(host string) []net.IP {
	if ip := net.ParseIP(host); ip != nil {
		return []net.IP{ip}
	}
	return m.Lookup(host)
}

func lookup(name string) []net.IP {
	ctx, cancel := context.WithTimeout(context.Background(), askTime)
	defer cancel()
	list, _ := net.DefaultResolver.LookupIP(ctx, "ip", name) // nil after an error
	return list
}

// own returns the addresses of the interfaces. On Linux, that takes a socket of AF_NETLINK.
func own() (list []net.IP, err error) {
	addrs, err := net.InterfaceAddrs()
	for _, addr := range addrs {
		if n, ok := addr.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			list = append(list, n.IP)
		}
	}
	return list, err
}

func answers(hostPort string) bool {
	conn, err := net.DialTimeout("tcp", hostPort, askTime)
	if err == nil {
		_ = conn.Close() // unused, so the error is irrelevant
	}
	return err == nil
}
