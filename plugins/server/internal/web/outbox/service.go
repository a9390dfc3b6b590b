package outbox

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/net/http/httpguts"

	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/neterr"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/plain"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Config describes an outside service. Its files are read for each request, so they can be replaced
// while a node runs.
type Config struct {
	URL         string        // http or https, without a user
	Method      string        // POST, PUT, PATCH or DELETE; default POST
	Encoding    string        // of the body: json, or form for nested fields as a[b]=c; default json
	HeadersFile string        // lines of "Name: value"; default none
	SecretFile  string        // one or two lines of whsec_BASE64, for Standard Webhooks; default none
	CAFile      string        // root certificates for the server's; default the system's
	Timeout     time.Duration // per attempt, including the response body; default 30s
	KeepsKeys   time.Duration // how long the service remembers an idempotency key; default 24h

	Allow    []string        // the requests, each as "GET charges/*", or *; default none
	Headers  []string        // those of requests and their answers, or *; default none
	Machines access.Machines // those that may use the service; default all
	Parallel int             // concurrent calls of the node, up to 256; default 16 a machine
	Rate     float64         // requests of the node a second; default no limit
	Final    []int           // further statuses that end a call; default none

	// Dial connects to host:port, for a program that has its own network; default TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

const (
	defaultTimeout = 30 * time.Second
	maxFile        = 64 << 10 // bytes of headers or secrets
	maxSecrets     = 2
	minSecret      = 24 // bytes, as Standard Webhooks requires
)

// Service sends requests to one outside service. It is safe for concurrent use.
type Service struct {
	config   Config
	client   http.RoundTripper // an http.Client would parse the Location of a redirect
	url      *url.URL
	redactor atomic.Pointer[redactor] // see redactorFor
	*Policy
}

// NewService checks a configuration and reads its files. Errors never include their contents or the
// URL.
func NewService(c Config) (*Service, error) { return NewServiceWith(c, nil) }

// NewServiceWith is NewService with tls.Config.GetClientCertificate.
func NewServiceWith(
	c Config, certificate func(*tls.CertificateRequestInfo) (*tls.Certificate, error),
) (*Service, error) {
	c.Method = cmp.Or(strings.ToUpper(c.Method), http.MethodPost)
	c.Encoding = cmp.Or(c.Encoding, "json")
	u, err := url.Parse(c.URL)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, errors.New("url must begin with http:// or https:// and a host")
	case u.User != nil:
		return nil, errors.New("url contains a user; put an Authorization header in headers_file")
	case !slices.Contains([]string{"POST", "PUT", "PATCH", "DELETE"}, c.Method):
		return nil, fmt.Errorf("method is %q, want POST, PUT, PATCH or DELETE", c.Method)
	case c.Encoding != "json" && c.Encoding != "form":
		return nil, fmt.Errorf("encoding is %q, want json or form", c.Encoding)
	case c.Timeout < 0:
		return nil, fmt.Errorf("timeout must be positive, got %v", c.Timeout)
	}
	c.Timeout = cmp.Or(c.Timeout, defaultTimeout)
	began := time.Now()
	policy, err := NewPolicy(c, func() time.Duration { return time.Since(began) })
	if err != nil {
		return nil, err
	}
	authorities, err := secure.ReadAuthorities(c.CAFile)
	if err != nil {
		return nil, fmt.Errorf("ca_file: %w", err)
	}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true,
		MaxIdleConnsPerHost: cmp.Or(c.Parallel, Parallel),
		IdleConnTimeout:     time.Minute, MaxResponseHeaderBytes: maxFile,
		TLSClientConfig:     &tls.Config{RootCAs: authorities, GetClientCertificate: certificate},
		TLSHandshakeTimeout: c.Timeout,
	}
	if c.Dial != nil {
		transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
			return c.Dial(ctx, address)
		}
	}
	s := &Service{config: c, url: u, Policy: policy, client: port.WatchHTTP(transport)}
	if _, _, err := s.header(Request{}, nil, 0); err != nil {
		return nil, err
	}
	return s, nil
}

// Close closes idle connections.
func (s *Service) Close() { (&http.Client{Transport: s.client}).CloseIdleConnections() }

// Send makes one attempt. Only the body of a success can have the address or a key of the service.
func (s *Service) Send(ctx context.Context, r Request) Response {
	method, target, body := s.config.Method, s.config.URL, []byte(r.Body)
	if !r.Parts.IsZero() {
		path, err := s.admit(r.Parts)
		if err != nil {
			return Response{Err: err, IsUnsent: true}
		}
		method, target = r.Parts.Method, s.target(path, r.Parts.Query)
	} else if s.config.Encoding == "form" {
		body = formOf(r.Body)
	}
	header, clean, err := s.header(r, body, time.Now().Unix())
	if err != nil {
		return Response{Err: err, IsUnsent: true}
	}
	ctx, cancel := context.WithTimeout(ctx, s.config.Timeout)
	defer cancel()
	// The error cannot tell whether the request was sent: net/http repeats one whose connection
	// breaks, and reports only that the next was refused.
	var hasConnected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { hasConnected.Store(true) },
	})
	request, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	var response *http.Response
	if err == nil {
		request.Header, request.Host = header, header.Get("Host")
		response, err = s.client.RoundTrip(request)
	}
	var answer Response // Retry-After also counts if the body is cut short
	if err == nil {
		defer response.Body.Close()
		answer = waitsOf(response.StatusCode, response.Header, time.Now())
		answer.readKeyHeaders(response.StatusCode, response.Header)
		body, err = io.ReadAll(io.LimitReader(response.Body, scripting.MaxAnswer+1))
	}
	if err != nil {
		answer.Err, answer.IsUnsent = errors.New(neterr.Reason(err)), !hasConnected.Load()
		return answer
	}
	if response.StatusCode/100 != 2 && len(body) <= scripting.MaxAnswer { // a longer one is dropped
		body = clean.redact(body)
	}
	answer.Status, answer.Body = response.StatusCode, body
	if !r.Parts.IsZero() {
		answer.Headers = s.answerHeaders(response.Header, clean)
	}
	return answer
}

// header returns the header of a request at a Unix time, and the redactor for its response.
func (s *Service) header(r Request, body []byte, now int64) (http.Header, *redactor, error) {
	h := http.Header{}
	lines, err := readLines(s.config.HeadersFile)
	if err == nil && len(lines) == 0 && s.config.HeadersFile != "" {
		err = fmt.Errorf("%s has no headers; add a line Name: value", s.config.HeadersFile)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("headers_file: %w", err)
	}
	for _, line := range lines {
		name, text, ok := strings.Cut(line.text, ":")
		name, text = strings.TrimSpace(name), strings.TrimSpace(text)
		if !ok || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(text) {
			return nil, nil, fmt.Errorf("%s:%d: want Name: value", s.config.HeadersFile, line.number)
		}
		h.Add(name, text)
	}
	clean, err := s.redactorFor(h)
	if err != nil {
		return nil, nil, err
	}
	for name, text := range r.Parts.Headers.All() {
		if h.Values(name) == nil { // those of the file prevail
			h.Set(name, text)
		}
	}
	if h.Get("Content-Type") == "" && r.Parts.IsZero() {
		h.Set("Content-Type", "application/json")
		if s.config.Encoding == "form" {
			h.Set("Content-Type", "application/x-www-form-urlencoded")
		}
	}
	h.Set("User-Agent", cmp.Or(h.Get("User-Agent"), "tidelock"))
	h.Set("Idempotency-Key", r.Key)
	stateKeyAge(h, r.KeyAge)
	if s.config.SecretFile == "" {
		return h, clean, nil
	}
	signature, err := sign(s.config.SecretFile, fmt.Appendf(nil, "%s.%d.%s", r.Key, now, body))
	h.Set("Webhook-Id", r.Key)
	h.Set("Webhook-Timestamp", strconv.FormatInt(now, 10))
	h.Set("Webhook-Signature", signature)
	return h, clean, err
}

// sign returns the signatures of a message by the secrets of a file.
func sign(file string, message []byte) (string, error) {
	lines, err := readLines(file)
	if err == nil && (len(lines) == 0 || len(lines) > maxSecrets) {
		err = fmt.Errorf("%s has %d secrets, want 1 or %d", file, len(lines), maxSecrets)
	}
	if err != nil {
		return "", fmt.Errorf("secret_file: %w", err)
	}
	var signatures []string
	for _, line := range lines {
		secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(line.text, "whsec_"))
		if err != nil || len(secret) < minSecret {
			return "", fmt.Errorf("%s:%d: want whsec_ and at least %d bytes in base64", file, line.number,
				minSecret)
		}
		mac := hmac.New(sha256.New, secret)
		mac.Write(message)
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	return strings.Join(signatures, " "), nil
}

type fileLine struct {
	number int
	text   string
}

// readLines returns the lines of a file that are neither empty nor comments; none without a path.
func readLines(path string) (all []fileLine, _ error) {
	if path == "" {
		return nil, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if err == nil && len(text) > maxFile {
		err = fmt.Errorf("%s is larger than %s", path, humanize.IBytes(maxFile))
	}
	if err != nil {
		return nil, err
	}
	lines := plain.Lines(bytes.NewReader(text), 2*maxFile)
	for n := 1; lines.Scan(); n++ {
		if text := strings.TrimSpace(lines.Text()); text != "" && text[0] != '#' {
			all = append(all, fileLine{n, text})
		}
	}
	return all, lines.Err()
}

// formOf converts JSON to a form, with names such as a[b][0] for what is nested. A body that is not
// an object is the field "value".
func formOf(text string) []byte {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var body any
	_ = d.Decode(&body) // the machine has encoded it
	form := url.Values{}
	fields, ok := body.(map[string]any)
	if !ok {
		fields = map[string]any{"value": body}
	}
	for name, v := range fields {
		addField(form, name, v)
	}
	return []byte(form.Encode())
}

func addField(form url.Values, name string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for key, e := range v {
			addField(form, name+"["+key+"]", e)
		}
	case []any:
		for i, e := range v {
			addField(form, fmt.Sprintf("%s[%d]", name, i), e)
		}
	case nil:
		form.Add(name, "")
	default:
		form.Add(name, fmt.Sprint(v))
	}
}
