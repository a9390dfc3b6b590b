//go:build redis

package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

var replyTime = flag.Duration("reply", 30*time.Second,
	"how long a schedule waits for a reply that Redis has given")

// outcome is what a step of a schedule has caused.
type outcome struct {
	written []string              // the replies to the writer
	replies [blockingSlots]string // to the other clients; empty: none
	served  int                   // how many of those had been blocked, and got no timeout
}

func (o outcome) String() string { return fmt.Sprintf("%q, clients %q", o.written, o.replies) }

// wire is a connection in RESP 2 whose replies can be awaited or not.
type wire struct {
	net.Conn
	replies chan string
}

// connect returns a connection, which the caller closes.
func connect(t *testing.T, address string) *wire {
	link, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	w := &wire{link, make(chan string, 256)} // more than the commands of a step
	go func() {                              // ends with the connection
		defer close(w.replies)
		for in := bufio.NewReader(link); ; {
			reply, err := readReply(in)
			if err != nil {
				return
			}
			w.replies <- reply
		}
	}()
	return w
}

// readReply returns a reply as text. Of an error it returns the code.
func readReply(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return "", err
	}
	line = strings.TrimSuffix(line, "\r\n")
	n, _ := strconv.Atoi(line[1:])
	switch {
	case line[0] == '-':
		return strings.Fields(line)[0], nil
	case line[0] == '$' && n >= 0:
		text := make([]byte, n+2)
		_, err := io.ReadFull(in, text)
		return string(text[:n]), err
	case line[0] == '*' && n >= 0:
		elements := make([]string, n)
		for i := 0; i < n && err == nil; i++ {
			elements[i], err = readReply(in)
		}
		return fmt.Sprint(elements), err
	}
	return line, nil
}

// send sends commands at once. If that fails, there are no replies.
func (w *wire) send(commands ...[]string) {
	var request []byte
	for _, args := range commands {
		request = fmt.Appendf(request, "*%d\r\n", len(args))
		for _, arg := range args {
			request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	_, _ = w.Write(request)
}

func (w *wire) receive() string {
	select {
	case reply := <-w.replies:
		return reply
	case <-time.After(*replyTime):
		return ""
	}
}

func (w *wire) do(commands ...[]string) (replies []string) {
	w.send(commands...)
	for range commands {
		replies = append(replies, w.receive())
	}
	return replies
}

func (w *wire) ask(args ...string) string { return w.do(args)[0] }

// player is a client of a schedule that may block.
type player struct {
	*wire
	address   string
	control   *wire // another connection to its server
	id        string
	isWaiting bool // its command has no reply yet
}

func (p *player) connect(t *testing.T) {
	p.wire, p.isWaiting = connect(t, p.address), false
	p.id = strings.TrimPrefix(p.ask("client", "id"), ":")
}

// flags returns the flags of the client in CLIENT LIST, or nothing if it is not listed.
func (p *player) flags() string {
	line := regexp.MustCompile(`(?m)^id=` + p.id + ` .*flags=(\w+)`)
	if found := line.FindStringSubmatch(p.control.ask("client", "list")); found != nil {
		return found[1]
	}
	return ""
}

// settle returns the reply of a waiting client, or nothing once it is blocked.
func (p *player) settle() string {
	for {
		select {
		case reply := <-p.replies:
			return reply
		default:
			if strings.Contains(p.flags(), "b") {
				return ""
			}
		}
	}
}

// play runs a schedule on some servers, and returns the outcomes of its steps. Redis serves blocked
// clients before it answers the next command, and a node soon after. So with the outcomes of Redis,
// play waits for the replies in these, and stops after the first outcome that differs.
func play(t *testing.T, addresses []string, steps []step, want []outcome) (got []outcome) {
	writer, players := connect(t, addresses[0]), make([]*player, blockingSlots)
	defer writer.Close()
	for i := range players {
		address := addresses[i%len(addresses)]
		p := &player{address: address, control: connect(t, address)}
		p.connect(t)
		defer p.control.Close()
		defer p.hangUp()
		players[i] = p
	}
	for n, s := range steps {
		isNew := s.move == block && !players[s.client].isWaiting
		o := outcome{written: s.run(t, writer, players[s.client])}
		for i, p := range players {
			switch {
			case !p.isWaiting:
			case want != nil && want[n].replies[i] != "":
				o.replies[i] = p.receive()
			case want == nil || isNew && i == s.client || len(p.replies) > 0:
				o.replies[i] = p.settle()
			}
			if o.replies[i] != "" {
				p.isWaiting = false
				if s.move != unblock && (!isNew || i != s.client) {
					o.served++
				}
			}
		}
		got = append(got, o)
		if want != nil && o.String() != want[n].String() {
			break
		}
	}
	return got
}

// hangUp returns when the server has seen the end of the connection.
func (p *player) hangUp() {
	_ = p.Close()
	for p.flags() != "" {
	}
}

// callAll runs commands, each a list of words, and returns their replies.
const callAll = `local replies = {}
	for i, line in ipairs(ARGV) do
		local words = {}
		for word in line:gmatch('%S+') do words[#words + 1] = word end
		replies[i] = redis.pcall(unpack(words))
	end
	return replies`

// run carries out a step, and returns the replies to the writer.
func (s step) run(t *testing.T, writer *wire, p *player) []string {
	var commands [][]string
	for _, line := range s.lines {
		commands = append(commands, strings.Fields(line))
	}
	switch {
	case s.move == block && !p.isWaiting:
		p.do(commands[0])
		p.send(commands[1])
		p.isWaiting = true
	case s.move == hangUp:
		p.hangUp()
		p.connect(t)
	case s.move == unblock:
		return []string{p.control.ask("client", "unblock", p.id)}
	case s.move == pipeline:
		return writer.do(commands...)
	case s.move == multi:
		writer.do(append([][]string{{"multi"}}, commands...)...)
		return []string{writer.ask("exec")}
	case s.move == script:
		return writer.do(append([]string{"eval", callAll, "0"}, s.lines...))
	case s.move == restore:
		return []string{writer.ask("restore", s.lines[0], "0", writer.ask("dump", s.lines[1]), "replace")}
	case s.move == expire:
		reply := writer.ask("pexpire", s.lines[0], "5")
		for writer.ask("exists", s.lines[0]) == ":1" {
		}
		return []string{reply}
	}
	return nil
}
