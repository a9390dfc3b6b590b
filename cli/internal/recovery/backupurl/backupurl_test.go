package backupurl

import (
	"fmt"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	env := map[string]string{
		"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "hidden",
		"AWS_ENDPOINT_URL": "http://127.0.0.1:1", // Parse does not connect
	}
	getenv := func(name string) string { return env[name] }
	for url, want := range map[string]string{
		"s3://abc":                            "s3://abc 1h0m0s 30 []",
		" S3://abc/d//e/?every=2d&keep=all\r": "s3://abc/d/e 48h0m0s 0 []",
		"s3://abc/d/x.snap?region=north":      "s3://abc/d 1h0m0s 30 [x.snap]",
		"file:///a b/c?every=15m&keep=3":      "file:///a b/c 15m0s 3 []",
		"file://localhost/a":                  "file:///a 1h",
		"file://a/b":                          "a directory needs three slashes",

		"/a":                      "the URL must be s3://",
		"file://":                 "the URL must be s3://",
		"s3:///a":                 `bucket "": `,
		"s3://key:hidden@abc":     "set the credentials in AWS_",
		"s3://key:hidden/x@abc":   "the URL must be s3://",
		"s3://abc?secret=hidden":  `unknown parameter "secret"; s3 has every, keep, endpoint`,
		"s3://abc?endpoint=":      "parameter endpoint needs exactly one value",
		"file:///a?keep=1&keep=2": "parameter keep needs exactly one value",
		"file:///a?keep=0":        `keep must be a positive number or all, got "0"`,
		"file:///a?keep=100001":   "keep must be at most 100000",
		"file:///a?every=1":       "every must be a time such as",
		"file:///a?log=yes":       "log must be on, off or a time",
		"file:///a?log=10ms":      "log must be from 1s to 1h",
		"file:///a?every=-1h":     "every must be from 1s to 8784h",

		"s3://abc?endpoint=http://key:hidden@127.0.0.1:1": "endpoint must be http://",
		strings.Repeat("x", 2049):                         "the URL has 2049 bytes, limit 2048",
	} {
		s, file, err := Parse(url, getenv)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%v %v %d [%s]", s.Bucket, s.Every, s.Keep, file)
		}
		if !strings.HasPrefix(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("%q: got %s, want %s", url, got, want)
		}
	}
	delete(env, "AWS_SECRET_ACCESS_KEY")
	if _, _, err := Parse("s3://abc", getenv); !strings.Contains(fmt.Sprint(err), "credentials") {
		t.Errorf("without credentials: got %v", err)
	}
}

func TestDefaultsArchiveTheLogAndReachBackAWeek(t *testing.T) {
	for query, want := range map[string]string{
		"":          "log 10s, keep 30, reach 168h0m0s",
		"?every=1m": "log 10s, keep 30, reach 168h0m0s",
		"?log=off":  "log 0s, keep 30, reach 168h0m0s",
		"?keep=30":  "log 10s, keep 30, reach 0s",
	} {
		s, _, err := Parse("file:///a"+query, nil)
		got := fmt.Sprintf("log %v, keep %d, reach %v", s.LogLag, s.Keep, s.Reach)
		if err != nil || got != want {
			t.Errorf("%q: got %s, %v, want %s", query, got, err, want)
		}
	}
}
