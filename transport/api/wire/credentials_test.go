package wire

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

const goldenCredentials = "\x01t\x01u\x02pw\x03ann"

func TestCredentials(t *testing.T) {
	sent := core.Credentials{Token: "t", User: "u", Password: "pw", Certificate: "ann"}
	encoded, err := EncodeCredentials(sent)
	if string(encoded) != goldenCredentials || err != nil {
		t.Fatalf("got %q, %v", encoded, err)
	}
	got, want := Request{}, Request{ID: 1, Op: OpAccess, Credentials: encoded}
	if err := got.Decode(want.AppendFrame(nil)[headerBytes:]); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	sent.Gateway = "gate"
	if c, err := DecodeCredentials(encoded, "gate"); c != sent {
		t.Errorf("got %#v, %v", c, err)
	}
	if again, _ := EncodeCredentials(sent); strings.Contains(string(again), "ann") {
		t.Error("the claim of another gateway is passed on")
	}
	sent.Token = strings.Repeat("t", core.MaxCredentialLength+1)
	if _, err := EncodeCredentials(sent); !errors.Is(err, core.ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}

func FuzzCredentials(f *testing.F) {
	for n := range len(goldenCredentials) + 2 {
		f.Add([]byte((goldenCredentials + "x")[:n]))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if c, _ := DecodeCredentials(data, ""); c.Certificate != "" {
			t.Errorf("a client without a certificate is %q", c.Certificate)
		}
		c, err := DecodeCredentials(data, "gate")
		c.Gateway = ""
		if again, _ := EncodeCredentials(c); (string(again) == string(data)) != (err == nil) {
			t.Errorf("%q is encoded as %q; error %v", data, again, err)
		}
	})
}

func TestLongTokenFollowsTheFields(t *testing.T) {
	sent := core.Credentials{Token: "a.b." + strings.Repeat("c", core.MaxJWTLength-4)}
	encoded, _ := EncodeCredentials(sent)
	if got, err := DecodeCredentials(encoded, ""); got != sent {
		t.Errorf("got %d bytes, %v", len(got.Token), err)
	}
	if fields := "\x04long\x00\x00\x00"; string(encoded) != fields+sent.Token {
		t.Errorf("got %.20q, want %q and the token", encoded, fields)
	}
	if _, err := DecodeCredentials(append(encoded, 'c'), ""); !errors.Is(err, ErrMalformed) {
		t.Errorf("got %v", err)
	}
	sent.Token += "c"
	if _, err := EncodeCredentials(sent); !errors.Is(err, core.ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}
