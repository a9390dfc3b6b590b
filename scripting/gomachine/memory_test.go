package gomachine_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

func TestDeletionsAreToldFromGrowthAndTheStateIsRestoredAfterDiscard(t *testing.T) {
	made, err := gomachine.New(gomachine.Spec{
		Name: "notes", State: map[string]string{},
		Commands: map[string]any{
			"put(key, text)": func(s *map[string]string, key, text string) { (*s)[key] = text },
			"del(key)":       func(s *map[string]string, key string) { delete(*s, key) },
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	m := made.(interface {
		core.Digester
		WatchGrowth(on bool)
		ExpectedGrowth(command []byte) int
		Discard()
	})
	m.WatchGrowth(true)
	var put, del []byte
	for i := range 500 {
		put, _ = scripting.EncodeCall("put", fmt.Sprint(i), strings.Repeat("x", 100))
		del, _ = scripting.EncodeCall("del", fmt.Sprint(i/2))
		if _, err := m.Apply(nil, []core.Entry{{Data: put}, {Data: del}}); err != nil {
			t.Fatal(err)
		}
	}
	digest := m.Digest()
	if m.ExpectedGrowth(put) != 1 || m.ExpectedGrowth(del) != -1 {
		t.Errorf("got %d for put and %d for del", m.ExpectedGrowth(put), m.ExpectedGrowth(del))
	}
	snapshot, _ := m.Snapshot()
	m.Discard()
	var body bytes.Buffer
	_, _ = snapshot.WriteTo(&body)
	if err := m.Restore(&body); err != nil || m.Digest() != digest {
		t.Errorf("got the digest %x and %v, want %x", m.Digest(), err, digest)
	}
}
