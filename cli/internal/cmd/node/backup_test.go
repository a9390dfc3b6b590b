package node

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestNodeStartsWhileItsRoleGivesNoCredentials(t *testing.T) {
	var requests atomic.Int64
	instance := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer instance.Close()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", instance.URL)
	line := "--id 1 --backup s3://backups?endpoint=" + instance.URL
	if c, code, text := run(t, line); code != exit.OK || c.Backup == nil || requests.Load() > 0 {
		t.Errorf("got code %d after %d requests: %s", code, requests.Load(), text)
	}
	if _, code, text := runConfig("check " + line); code != exit.Usage {
		t.Errorf("config check: got code %d: %s", code, text)
	}
	if _, code, text := run(t, line+"&keep=0"); code != exit.Usage {
		t.Errorf("a wrong URL: got code %d: %s", code, text)
	}
}
