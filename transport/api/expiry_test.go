package api

import (
	"encoding/base64"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func tokenWith(claims string) *core.Credentials {
	return &core.Credentials{Token: "a." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c"}
}

func TestExpiry(t *testing.T) {
	for claims, want := range map[string]int64{
		`{"exp":7.5}`: 7, `{"exp":1e300}`: maxExpiry, `{"EXP":7}`: 0, `{"exp":"7"}`: 0, `[`: 0,
	} {
		if got, ok := Expiry(tokenWith(claims)); ok != (want != 0) || ok && got.Unix() != want {
			t.Errorf("%s: got %v, %v, want %d", claims, got, ok, want)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		at := <-atExpiry(core.WithCredentials(t.Context(), tokenWith(`{"exp":946684803}`)), nil)
		if want := time.Unix(946684803, 0).Add(lateTime); !at.Equal(want) {
			t.Errorf("got %v, want %v", at, want)
		}
	})
}
