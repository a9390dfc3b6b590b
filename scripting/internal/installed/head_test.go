package installed

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/language5"
)

// TestHeadOfSnapshotIsAsDrawn writes out what appendHead promises.
func TestHeadOfSnapshotIsAsDrawn(t *testing.T) {
	next := &Script{program: language5.Program{}, Text: []byte("abc")}
	next.Version = 0x0203
	past := []Past{{Index: 0x10, Version: 0x11, Text: []byte("de")}}
	want := "TLOCKLUA" + string([]byte{OldestLanguage, 0, 0, 0, 2, 0, 0, 0}) +
		"\x08\x07\x06\x05\x04\x03\x02\x01\x03\x02\x00\x00\x03\x00\x00\x00abc" +
		"\x10\x00\x00\x00\x00\x00\x00\x00\x11\x00\x00\x00\x02\x00\x00\x00de"
	if got := string(next.InstallAt(0x0102030405060708, past).Head); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	next.Highest = 0x0405
	marked := want[:12] + "\x02\x00\x00\x80\x05\x04\x00\x00" + want[16:]
	if got := string(next.InstallAt(0x0102030405060708, past).Head); got != marked {
		t.Errorf("after a rollback: got %q\nwant %q", got, marked)
	}
	none := &Script{}
	if got := string(none.InstallAt(0, nil).Head); got != want[:12]+"\x00\x00\x00\x00" {
		t.Errorf("without a script: got %q", got)
	}
}
