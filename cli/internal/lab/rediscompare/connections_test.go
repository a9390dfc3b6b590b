//go:build redis

package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// numerals matches what differs between two servers in a reply: times, ids, addresses and sizes.
var numerals = regexp.MustCompile(`\d+`)

// testConnections plays testdata/connections.txt on both servers, in both versions of the protocol.
func (s *servers) testConnections(t *testing.T) {
	text, err := os.ReadFile("testdata/connections.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, protocol := range []string{"2", "3"} {
		ours := &dialogue{t, s.Members()[0].API, protocol, map[string]*speaker{}}
		theirs := &dialogue{t, s.redisAddress, protocol, map[string]*speaker{}}
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
				continue
			}
			if got, want := ours.play(line), theirs.play(line); got != want {
				t.Errorf("RESP %s: %s:\ngot  %q\nwant %q", protocol, line, got, want)
			}
		}
		ours.close()
		theirs.close()
	}
}

// dialogue has the connections to one server, by name.
type dialogue struct {
	t                 *testing.T
	address, protocol string
	speakers          map[string]*speaker
}

type speaker struct {
	net.Conn
	in *bufio.Reader
	id string
}

// play sends the command of a line, if it has one, and returns the next reply.
func (d *dialogue) play(line string) string {
	name, command, _ := strings.Cut(line, " ")
	s := d.speaker(strings.TrimSuffix(name, "~"))
	for name, other := range d.speakers {
		command = strings.ReplaceAll(command, "ID("+name+")", other.id)
		command = strings.ReplaceAll(command, "ADDR("+name+")", other.LocalAddr().String())
	}
	reply := s.ask(command)
	if strings.HasSuffix(name, "~") {
		return numerals.ReplaceAllString(reply, "N")
	}
	return reply
}

func (d *dialogue) speaker(name string) *speaker {
	if d.speakers[name] == nil {
		link, err := net.Dial("tcp", d.address)
		if err != nil {
			d.t.Fatal(err)
		}
		s := &speaker{Conn: link, in: bufio.NewReader(link)}
		s.ask("PING") // the shared port recognizes it
		s.id = strings.TrimPrefix(s.ask("client id"), ":")
		s.ask("hello " + d.protocol)
		d.speakers[name] = s
	}
	return d.speakers[name]
}

func (d *dialogue) close() {
	for _, s := range d.speakers {
		_ = s.Close()
	}
}

func (s *speaker) ask(command string) string {
	_ = s.SetDeadline(time.Now().Add(time.Minute))
	if command != "" {
		fmt.Fprintf(s, "%s\r\n", command)
	}
	return s.read()
}

// clientFields matches the fields of CLIENT LIST that only one server has.
var clientFields = regexp.MustCompile(` (fd|rbs|rbp|events|lib-name|lib-ver)=\S*`)

// read returns a reply as text, without the lengths of strings.
func (s *speaker) read() string {
	head, err := s.in.ReadString('\n')
	if err != nil {
		return err.Error()
	}
	head = strings.TrimSpace(head)
	n, _ := strconv.Atoi(head[1:])
	switch head[0] {
	case '$', '=':
		if n >= 0 {
			text := make([]byte, n+2)
			_, _ = io.ReadFull(s.in, text) // the next reply reports it
			return head[:1] + clientFields.ReplaceAllString(string(text[:n]), "")
		}
	case '%':
		n *= 2
		fallthrough
	case '*', '~', '>':
		for range n {
			head += " " + s.read()
		}
	}
	return head
}
