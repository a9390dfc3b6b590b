package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// wireTime bounds each exchange on a wire.
const wireTime = time.Minute

// wire is a connection for HTTP or Redis that parses as little as it can, so that the client adds
// the same small cost to both sides. Its methods panic like a gauge.
type wire struct {
	net.Conn
	in *bufio.Reader
}

func (s *showroom) dial(at string) *wire {
	c := must(new(net.Dialer).DialContext(s.ctx, "tcp", at))
	return &wire{c, bufio.NewReaderSize(c, 16<<10)}
}

// resp returns a command of Redis.
func resp(words ...any) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, w := range words {
		word := fmt.Sprint(w)
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return text
}

func (w *wire) send(text string) {
	check(w.SetDeadline(time.Now().Add(wireTime)))
	must(io.WriteString(w, text))
}

// await reads lines until one has a mark. An error of Redis is a failure.
func (w *wire) await(mark string) {
	check(w.SetDeadline(time.Now().Add(wireTime)))
	for isStart := true; ; {
		line, err := w.in.ReadSlice('\n')
		if err != bufio.ErrBufferFull {
			check(err)
		}
		if isStart && line[0] == '-' {
			check(fmt.Errorf("%w: %s", errRefused, line))
		}
		if bytes.Contains(line, []byte(mark)) {
			return
		}
		isStart = err == nil
	}
}

// open begins a stream of HTTP, or a subscription.
func (w *wire) open(request string) {
	w.send(request)
	if strings.HasPrefix(request, "GET") {
		w.await("HTTP/1.1 200")
	} else {
		w.await(":1")
	}
}

// exchange sends commands of Redis, and reads their replies.
func (w *wire) exchange(commands string) {
	check(w.SetDeadline(time.Now().Add(wireTime)))
	go func() { _, _ = io.WriteString(w, commands+resp("ECHO", "the-end")) }() // await has its error
	w.await("the-end")
}

// post sends a request of HTTP, and reads its response.
func (w *wire) post(path, body string) {
	w.send(fmt.Sprintf("POST %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n%s", path,
		len(body), body))
	response := must(http.ReadResponse(w.in, nil))
	defer drain(response)
	if response.StatusCode != http.StatusOK {
		check(fmt.Errorf("%w: %s: %s", errRefused, path, must(io.ReadAll(response.Body))))
	}
}

// drain reads the rest of a response, so that its connection can be used again.
func drain(r *http.Response) {
	_, _ = io.Copy(io.Discard, r.Body) // the next request fails too
	_ = r.Body.Close()
}
