package secure

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"
)

// maxFileBytes bounds each of the files.
const maxFileBytes = 1 << 20

// Files are the paths of credentials, all in PEM. Between nodes, either all are set or none.
type Files struct {
	Cert string // this side's certificate, followed by any intermediates
	Key  string // its private key
	CA   string // the authorities that may sign for the other side
}

// Enabled reports whether any file is named.
func (f Files) Enabled() bool { return f != Files{} }

// Validate reads and checks the files of a node. An error names the invalid option.
func (f Files) Validate() error {
	if !f.Enabled() {
		return nil
	}
	if err := f.requireAll(); err != nil {
		return err
	}
	_, err := f.credentials()
	return err
}

// KeyPair reads the certificate and its key.
func (f Files) KeyPair() (tls.Certificate, error) {
	creds, err := f.credentials()
	if err != nil {
		return tls.Certificate{}, err
	}
	return creds.certificate, nil
}

// ReadAuthorities reads a file like Files.CA. For an empty path it returns nil, which in
// tls.Config.RootCAs stands for the authorities of the system.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	return parseAuthorities(path, text)
}

// requireAll returns an error unless all files are named and exist.
func (f Files) requireAll() error {
	for _, file := range f.named() {
		if file.path == "" {
			return fmt.Errorf("option %s: is required for TLS", file.option)
		}
		if _, err := os.Stat(file.path); err != nil {
			return fmt.Errorf("option %s: %w", file.option, err)
		}
	}
	return nil
}

// named returns the files with their options, in the order of contents.
func (f Files) named() [3]struct{ option, path string } {
	return [...]struct{ option, path string }{
		{"tls.cert", f.Cert}, {"tls.key", f.Key}, {"tls.ca", f.CA},
	}
}

// credentials are the parsed files. A field is zero if its files are not named.
type credentials struct {
	certificate tls.Certificate
	authorities *x509.CertPool
}

// contents are the bytes of the files, in the order of Files.named.
type contents [3]string

// credentials reads and parses the files.
func (f Files) credentials() (*credentials, error) {
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	return f.parse(c)
}

// read reads the files that are named. An error names the invalid option.
func (f Files) read() (c contents, err error) {
	for i, file := range f.named() {
		if file.path == "" {
			continue
		}
		if c[i], err = readFile(file.path); err != nil {
			return c, fmt.Errorf("option %s: %w", file.option, err)
		}
	}
	return c, nil
}

// readFile returns the text of a PEM file, normalized.
func readFile(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if info.Size() > maxFileBytes {
		return "", fmt.Errorf("%s: %d bytes, limit %d", path, info.Size(), maxFileBytes)
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFileBytes)) // a pipe has no size
	return normalize(string(text)), err
}

// normalize undoes what editors, shells and web pages do to PEM text. Package pem would silently
// skip such blocks, for example the second authority of a bundle. PEM is ASCII, so UTF-16 becomes
// readable by dropping its zero bytes and its marks, even in a file that is only partly UTF-16.
func normalize(text string) string {
	text = strings.NewReplacer(
		"\x00", "", "\xff", "", "\xfe", "", "\ufeff", "", "\u00a0", " ", "\r\n", "\n", "\r", "\n",
	).Replace(text)
	text = strings.ReplaceAll(text, "----------BEGIN", "-----\n-----BEGIN") // joined without a newline
	var lines []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

func (f Files) parse(c contents) (creds *credentials, err error) {
	creds = new(credentials)
	if f.Cert != "" {
		if creds.certificate, err = tls.X509KeyPair([]byte(c[0]), []byte(c[1])); err != nil {
			return nil, fmt.Errorf("options tls.cert and tls.key: %s and %s: %w", f.Cert, f.Key, err)
		}
	}
	if f.CA != "" {
		if creds.authorities, err = parseAuthorities(f.CA, c[2]); err != nil {
			return nil, fmt.Errorf("option tls.ca: %w", err)
		}
	}
	return creds, nil
}

func parseAuthorities(path, text string) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(text)) {
		return nil, fmt.Errorf("%s holds no certificate", path)
	}
	return pool, nil
}

// source holds credentials and replaces them when their files change.
type source struct {
	files Files
	fits  func(*x509.Certificate) error // checks the names and the usage of a certificate
	log   *slog.Logger

	mu    sync.Mutex
	creds *credentials
	tried attempt // the latest attempt
}

// attempt is the result of reading the files. It prevents that the same files are parsed and logged
// again.
type attempt struct {
	contents contents
	failure  string // the error from reading the files
}

func newSource(f Files, fits func(*x509.Certificate) error, log *slog.Logger) (*source, error) {
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	s := &source{files: f, fits: fits, log: log, tried: attempt{contents: c}}
	s.creds, err = s.check(c)
	return s, err
}

// check parses the files and checks that the certificate, if any, fits and has not expired.
func (s *source) check(c contents) (*credentials, error) {
	creds, err := s.files.parse(c)
	if err != nil || s.files.Cert == "" {
		return creds, err
	}
	leaf := creds.certificate.Leaf
	if err := s.fits(leaf); err != nil {
		return nil, fmt.Errorf("option tls.cert: %s: %w", s.files.Cert, err)
	}
	if time.Now().After(leaf.NotAfter) {
		return nil, fmt.Errorf("option tls.cert: %s: expired at %v", s.files.Cert, leaf.NotAfter)
	}
	return creds, nil
}

// current reads the files and returns the current credentials.
func (s *source) current() *credentials {
	c, err := s.files.read()
	now := attempt{contents: c}
	if err != nil {
		now.failure = err.Error()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if now == s.tried {
		return s.creds
	}
	s.tried = now // so that each change is logged once
	creds := s.creds
	if err == nil {
		creds, err = s.check(c)
	}
	if err != nil {
		s.log.Warn("new TLS credentials are invalid; keeping the old ones", "error", err)
		return s.creds
	}
	if leaf := creds.certificate.Leaf; leaf != nil {
		s.log.Info("new TLS credentials", "expire", leaf.NotAfter)
	} else {
		s.log.Info("new CA certificates")
	}
	s.creds = creds
	return creds
}
