package node

import (
	"os"
	"strings"
	"testing"
)

func TestCheckWarnsOfAPastedSecret(t *testing.T) {
	saved(t, "[webhook.pay]\nscheme = body\nheader = x-mac\nid_header = x-id\nsecret_file = secret")
	if err := os.WriteFile("secret", []byte("SECRET=hidden\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, code, said := runConfig("check c.ini --id 1")
	if code != 0 || strings.Count(said, "NAME=value") != 1 || strings.Contains(said, "hidden") {
		t.Errorf("got %d, %s", code, said)
	}
	if config, _, _ := run(t, "--id 1 --config c.ini"); config.Webhooks["pay"].IDHeader != "x-id" {
		t.Errorf("got the webhooks %+v", config.Webhooks)
	}
}

func TestFileWithOnlySectionsIsCheckedWithoutAnID(t *testing.T) {
	const sections = "[routes]\nlisten = :8200\n[service.pay]\nurl = "
	for text, want := range map[string]string{
		sections + "http://a": "OK nodes=1", sections + "ftp://a": "url must",
		"tick = 20ms\n" + sections + "http://a": "OK nodes=1",
	} {
		saved(t, text)
		if out, _, said := runConfig("check c.ini"); !strings.Contains(out+said, want) {
			t.Errorf("%q: got %s%s, want %s", text, out, said, want)
		}
	}
}
