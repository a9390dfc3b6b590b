package secure_test

import (
	"bytes"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/transport/secure"
)

// TestNewFilesOfTheSameTimeAndSize replaces certificate and key by others of equal size and
// modification time, as files from an image or a package have.
func TestNewFilesOfTheSameTimeAndSize(t *testing.T) {
	a := authority(t)
	old, err := a.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	stamp(t, old)
	d, err := secure.Load(old, 1, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	serial := func() string { return d.Client(2).Certificates[0].Leaf.SerialNumber.String() }
	first := serial()
	next, err := a.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	stamp(t, next)
	for from, to := range map[string]string{next.Cert: old.Cert, next.Key: old.Key} {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	if second := serial(); second == first {
		t.Errorf("got serial number %s as before, want that of the new certificate", second)
	}
}

// stamp gives all files of a node the same size and modification time.
func stamp(t *testing.T, f secure.Files) {
	t.Helper()
	for _, path := range []string{f.Cert, f.Key} {
		padded := bytes.Repeat([]byte("\n"), 4096)
		copy(padded, ok(os.ReadFile(path)))
		if err := os.WriteFile(path, padded, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
	}
}

// TestOldCredentialsStayUntilNewOnesFit replaces the certificate and, later, its key; the file of
// authorities is emptied and written again.
func TestOldCredentialsStayUntilNewOnesFit(t *testing.T) {
	a := authority(t)
	old, err := a.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	next, err := a.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	d, err := secure.Load(old, 1, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	serial := func() string { return d.Client(2).Certificates[0].Leaf.SerialNumber.String() }
	first := serial()
	authorities, err := os.ReadFile(old.CA)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		what string
		do   func() error
		kept bool
	}{
		{"a certificate without its key", func() error { return os.Rename(next.Cert, old.Cert) }, true},
		{"no key", func() error { return os.Remove(old.Key) }, true},
		{"no authority", func() error { return os.WriteFile(old.CA, nil, 0o600) }, true},
		{"the new key", func() error { return os.Rename(next.Key, old.Key) }, true},
		{"the authority", func() error { return os.WriteFile(old.CA, authorities, 0o600) }, false},
	} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		if got := serial(); (got == first) != step.kept {
			t.Errorf("%s: got serial number %s, at first %s", step.what, got, first)
		}
	}
}
