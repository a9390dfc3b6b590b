package server

import (
	"os"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestStatusReadsCertificatesOnlyAfterAChange(t *testing.T) {
	var c Config
	var i inspection
	c.APITLS.Files = must(must(securetest.New(t.TempDir())).Server(1))
	now, path := time.Now(), c.APITLS.Cert
	isValid := func(now time.Time) bool { return i.certificates(&c, now)[0].Error == "" }
	if !isValid(now) || isValid(now.AddDate(100, 0, 0)) || !isValid(now) {
		t.Fatal("the status does not follow the expiry of the certificate")
	}
	before := must(os.Stat(path))
	if err := os.WriteFile(path, make([]byte, before.Size()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, modified := range []time.Time{before.ModTime(), now.Add(time.Hour)} {
		if err := os.Chtimes(path, modified, modified); err != nil {
			t.Fatal(err)
		}
		if got, want := isValid(now), modified.Equal(before.ModTime()); got != want {
			t.Errorf("modified at %v: valid: got %v, want %v", modified, got, want)
		}
	}
}
