package s3

import (
	"bufio"
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// maxSilence is how long a request may move no byte. It grows by half of that with each attempt
	// that has ended so, because the store may just be slow.
	maxSilence = 10 * time.Second
	// The system may buffer up to maxBuffered bytes of an upload, whose progress then cannot be seen.
	// They get the time that they need at minRate bytes a second.
	maxBuffered, minRate = 4 << 20, 128 << 10
	// joinSilence is added while a store joins the parts of a file.
	joinSilence = 40 * time.Second
	// rootBytes is how far the root element of a listing is looked for.
	rootBytes = 512
)

// silence ends a request that has moved no byte for that time. It is a net.Error, so that
// port.WatchHTTP gives up the other connections too.
type silence time.Duration

// Error implements error.
func (s silence) Error() string { return fmt.Sprint("silence for ", time.Duration(s)) }

// Timeout implements net.Error.
func (silence) Timeout() bool { return true }

// Temporary implements net.Error.
func (silence) Temporary() bool { return true }

type silencesKey struct{}

// withSilences returns the context for an attempt after n that ended in silence.
func withSilences(ctx context.Context, n int) context.Context {
	return context.WithValue(ctx, silencesKey{}, n)
}

// silenceOf returns the limit for a request.
func silenceOf(r *http.Request) time.Duration {
	n, _ := r.Context().Value(silencesKey{}).(int)
	limit := maxSilence + time.Duration(n)*maxSilence/2
	if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
		limit += joinSilence
	}
	return limit + time.Duration(min(r.ContentLength, maxBuffered)/minRate)*time.Second
}

// watchful is a transport that ends silent requests, and refuses a listing that is none.
type watchful struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (w watchful) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	d := &deadline{ctx: ctx, cancel: cancel, limit: silenceOf(r)}
	d.timer = time.AfterFunc(d.limit, func() { cancel(silence(d.limit)) })
	r = r.WithContext(ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = sentBody{r.Body, d}
	}
	response, err := w.next.RoundTrip(r)
	if err = d.rest(err); err != nil {
		cancel(nil)
		if errors.Is(err, io.EOF) { // the library would replace it by advice
			err = errors.New("the connection was closed without an answer")
		}
		return nil, err
	}
	response.Body = receivedBody{response.Body, d}
	if response.StatusCode == http.StatusOK && r.URL.Query().Has("list-type") {
		if err := checkListing(response); err != nil {
			return nil, errors.Join(err, response.Body.Close())
		}
	}
	return response, nil
}

// checkListing returns an error if an answer begins as another document, such as the page of a
// proxy. The library would take that for an empty folder.
func checkListing(response *http.Response) error {
	body := bufio.NewReader(response.Body)
	head, err := body.Peek(rootBytes)
	if err != nil && err != io.EOF {
		return err
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{body, response.Body}
	for d := xml.NewDecoder(bytes.NewReader(head)); ; {
		token, err := d.RawToken()
		root, isRoot := token.(xml.StartElement)
		switch {
		case isRoot && !strings.HasPrefix(root.Name.Local, "List"):
			return fmt.Errorf("got a document %.40q, want a listing", root.Name.Local)
		case isRoot || err != nil: // the library reports what is not XML
			return nil
		}
	}
}

// deadline cancels a request when its timer fires.
type deadline struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	limit  time.Duration
	timer  *time.Timer
}

// rest stops the timer after a call, and returns the error of that call or the silence behind it.
func (d *deadline) rest(err error) error {
	d.timer.Stop()
	if s, ok := context.Cause(d.ctx).(silence); ok && err != nil && err != io.EOF {
		return s
	}
	return err
}

// sentBody moves the deadline whenever the connection takes more.
type sentBody struct {
	io.ReadCloser
	*deadline
}

// Read implements io.Reader.
func (b sentBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.limit)
	return b.ReadCloser.Read(p)
}

// receivedBody has a deadline only while it is read, because its reader may pause for long.
type receivedBody struct {
	body io.ReadCloser
	*deadline
}

// Read implements io.Reader.
func (b receivedBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.limit)
	n, err := b.body.Read(p)
	return n, b.rest(err)
}

// Close implements io.Closer.
func (b receivedBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
