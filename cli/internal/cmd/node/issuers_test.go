package node

import (
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestFileNamesIssuers(t *testing.T) {
	saved(t, `[issuer.app]
url = https://login.test/Shop
audience = Shop
accept_client_id = true
claims = tenant, https://shop.test/Role

[issuer.staff]
url = urn:staff
audience = b
keys_url = https://staff.test/keys
ca_file = ca.pem
`)
	want := map[string]server.Issuer{
		"app": {URL: "https://login.test/Shop", Audience: "Shop", AcceptClientID: true,
			Claims: []string{"tenant", "https://shop.test/Role"}},
		"staff": {URL: "urn:staff", Audience: "b", KeysURL: "https://staff.test/keys", CAFile: "ca.pem"},
	}
	got, code, text := run(t, "--config c.ini --id 1")
	if code != exit.OK || !reflect.DeepEqual(got.Issuers, want) {
		t.Errorf("got %v, %s", got.Issuers, text)
	}
}
