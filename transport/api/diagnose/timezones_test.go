package diagnose

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

func TestNewerRulesForAZoneInUseAreFound(t *testing.T) {
	const tokyo = "Asia/Tokyo"
	const update, push = "tidelock timezones update", "version 2 of the library"
	dir := t.TempDir()
	t.Setenv("ZONEINFO", dir)
	if err := zoneinfo.WriteFixed(dir, "2030b", map[string]int32{tokyo: 0}); err != nil {
		t.Fatal(err)
	}
	host, _ := zoneinfo.Host()
	for name, c := range map[string]struct {
		release, zone, digest string
		isFrozen              bool
		advice                string // empty: no finding
	}{
		"differs":           {"2030a", tokyo, "other", false, update},
		"frozen":            {"2025c", tokyo, "other", true, push},
		"equal":             {"2030a", tokyo, host.Digest(tokyo), false, ""},
		"the same release":  {"2030b", tokyo, "other", false, ""},
		"the host is older": {"2031a", tokyo, "other", false, ""},
		"the host lacks it": {"2030a", "Asia/Seoul", "other", false, ""},
	} {
		for user := range healthyNodes() { // only one replica has used the zone
			nodes := healthyNodes()
			nodes[user].Status.TimeZones = &core.TimeZoneStatus{
				Release: c.release, IsFrozen: c.isFrozen, InUse: map[string]string{c.zone: c.digest},
			}
			found, advice := adviceOn(NewView(nodes), "timezones_old")
			if len(found) != min(len(c.advice), 1) || !strings.Contains(advice, c.advice) ||
				len(found) == 1 && (found[0].Severity != Warning || !strings.Contains(advice, tokyo)) {
				t.Errorf("%s: got %+v, want advice with %q", name, found, c.advice)
			}
		}
	}
}
