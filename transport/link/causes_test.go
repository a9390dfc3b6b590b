package link

import (
	"crypto/tls"
	"io"
	"net"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

func TestEveryRefusalHasACauseOfItsOwn(t *testing.T) {
	seen := map[string]bool{trouble.Other: true}
	for status := range statusText {
		cause := causeOf(&RefusedError{Status: status})
		if status != Accepted && seen[cause] {
			t.Errorf("%v: got %s", status, cause)
		}
		seen[cause] = true
	}
}

func TestCausesOfFailedTLSHandshakes(t *testing.T) {
	for answer, want := range map[string]string{
		"":                                     trouble.Other,
		"\x16\x03\x03\x00\x04":                 trouble.Other, // cut short
		"HTTP/1.1 400 Bad Request\r\n":         trouble.NoTLS,
		"\x15\x03\x03\x00\x02\x02\x28":         trouble.TLS, // an alert
		"\x16\x03\x03\x00\x04\x02\xff\xff\xff": trouble.TLS, // a message that is too long
	} {
		here, there := net.Pipe()
		go func() { // ends when either side is closed
			defer there.Close()
			_, _ = there.Read(make([]byte, 1<<16))
			go io.Copy(io.Discard, there) // takes an alert
			_, _ = io.WriteString(there, answer)
		}()
		err := tls.Client(here, &tls.Config{ServerName: "node-2"}).Handshake()
		if got := causeOf(markTLS(err)); got != want {
			t.Errorf("%q: got %s for %v, want %s", answer, got, err, want)
		}
		_ = here.Close()
	}
}
