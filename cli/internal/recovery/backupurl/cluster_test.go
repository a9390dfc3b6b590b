package backupurl

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestURLOfAFileLeadsToTheSameStore(t *testing.T) {
	for url, want := range map[string]string{
		"file:///mnt/a%20b?every=1h":               "file:///mnt/a%20b/x.snap",
		"s3://bucket?keep=3":                       "s3://bucket/x.snap",
		"s3://bucket/p/old.snap?region=r&every=1h": "s3://bucket/p/x.snap?region=r",
		"s3://bucket/p/?endpoint=http://s:9":       "s3://bucket/p/x.snap?endpoint=http%3A%2F%2Fs%3A9",
	} {
		s, _, err := Parse(url, func(name string) string {
			return map[string]string{"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b"}[name]
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := OfFile(s, "x.snap"); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

// A name becomes part of a path.
func FuzzListOfMachines(f *testing.F) {
	f.Add([]byte(`{"index":5,"groups":[{"id":2,"name":"a","state":"ready","replicas":[1,2,3]}]}`))
	f.Add([]byte(`{"groups":[null]}`))
	f.Add([]byte(`{"groups":[{"name":"../a","state":"ready"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		d, err := decodeList(data)
		if err != nil {
			return
		}
		for _, g := range backupset.Ready(d) {
			if err := directory.CheckName(g.Name); err != nil {
				t.Error(err)
			}
		}
	})
}
