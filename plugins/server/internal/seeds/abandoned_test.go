package seeds

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAbandonedUploadYieldsToARepetition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, err := Open(Config{Dir: t.TempDir(), FreeBytes: func() (int64, bool) { return 100, true }})
		if err != nil {
			t.Fatal(err)
		}
		defer k.Close()
		piece := make([]byte, 40)
		wantError(t, "the first", k.Upload("ann", 1, 0, piece), "")
		<-time.After(time.Millisecond)
		wantError(t, "another user", k.Upload("bob", 2, 0, piece), "bytes free")
		wantError(t, "the repetition", k.Upload("ann", 3, 0, piece), "")
		wantError(t, "the first again", k.Upload("ann", 1, 40, piece), "no such upload")
		for stream := range uint64(maxUploads - 1) {
			wantError(t, "a small one", k.Upload("ann", 4+stream, 0, piece[:1]), "")
		}
		<-time.After(idleTime + time.Second)
		wantError(t, "one too many", k.Upload("bob", 8, 0, piece[:1]), "uploads at a time")
		wantError(t, "in place of idle ones", k.Upload("ann", 9, 0, piece[:1]), "")
	})
}
