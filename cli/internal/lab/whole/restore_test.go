package whole

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// save makes a backup at node 1, and returns its file.
func (f *fleet) save() string {
	file := must(os.Create(filepath.Join(f.Dir, "backup")))
	defer file.Close()
	f.Check(f.Host(1).Backup(f.t.Context(), file))
	return file.Name()
}

// restoreAlone replaces node 1 by a new cluster from a backup.
func (f *fleet) restoreAlone(file string) {
	f.Host(1).Kill()
	f.Restore([]core.NodeID{1}, file)
	f.Host(1).Start()
}

func TestGatewayFollowsASecondRestoreOfABackup(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		f.StartGateway(1)
		file := f.save()
		for _, value := range []string{"first", "second", "third"} {
			f.restoreAlone(file)
			f.Pass(3 * time.Second)
			f.put("k", value)
			if got := f.text(GatewayAddr + "/v1/queries/get?k=k"); !strings.Contains(got, value) {
				t.Errorf("after the %s restore: got %s", value, got)
			}
		}
	})
}

// TestGatewayDoesNotWaitForRequestsOfAnEndedHistory: its port is closed meanwhile.
func TestGatewayDoesNotWaitForRequestsOfAnEndedHistory(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		f.StartGateway(1)
		f.restoreAlone(f.save())
		redis := must(f.Dial(t.Context(), GatewayAddr))
		must(io.WriteString(redis, "*2\r\n$3\r\nget\r\n$1\r\nk\r\n"))
		f.Pass(3 * time.Second)
		response, err := f.web.Get("http://" + GatewayAddr + "/readyz")
		f.Check(err)
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Errorf("got %s", response.Status)
		}
	})
}
