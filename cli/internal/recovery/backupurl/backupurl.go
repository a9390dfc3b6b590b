// Package backupurl opens the URL of scheduled backups, and chooses the backups and archived logs
// there that a restore needs. It parses the URLs of tidelock node --backup and tidelock restore:
//
//	s3://bucket/prefix?every=1h&keep=30&log=on&endpoint=https://host&region=name
//	file:///directory?every=1h&keep=30&log=on
package backupurl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/archive/s3"
)

const (
	defaultEvery  = "1h"
	defaultKeep   = "30"
	defaultReach  = 7 * 24 * time.Hour
	defaultLogLag = 10 * time.Second
	maxURLBytes   = 2048
)

// parameters has the parameters of each scheme.
var parameters = map[string][]string{
	"file": {"every", "keep", "log"}, "s3": {"every", "keep", "endpoint", "region", "log"},
}

var errCredentials = errors.New("set the credentials in AWS_ACCESS_KEY_ID and " +
	"AWS_SECRET_ACCESS_KEY, not in the URL")

// Parse returns the schedule of a URL and, if its path ends with archive.Extension, the name of
// that file. It contacts nothing. Errors do not repeat the URL, which may have a secret by mistake.
func Parse(text string, getenv func(string) string) (s archive.Schedule, file string, err error) {
	s.URL = strings.TrimSpace(text)
	u, query, err := split(s.URL)
	if err != nil {
		return s, "", err
	}
	if strings.HasSuffix(u.Path, archive.Extension) {
		u.Path, file = path.Split(u.Path)
	}
	if s.Every, err = parseEvery(cmp.Or(query.Get("every"), defaultEvery)); err != nil {
		return s, "", err
	}
	if keep := cmp.Or(query.Get("keep"), defaultKeep); keep != "all" {
		if s.Keep, err = strconv.Atoi(keep); err != nil || s.Keep < 1 {
			return s, "", fmt.Errorf("keep must be a positive number or all, got %q", keep)
		}
	}
	if !query.Has("keep") {
		s.Reach = defaultReach
	}
	if s.LogLag, err = parseLog(query.Get("log")); err != nil {
		return s, "", err
	}
	if u.Scheme == "s3" {
		s.Bucket, err = bucket(u, query, getenv)
	} else {
		s.Bucket, err = dirOf(u)
	}
	if err != nil {
		return s, "", err
	}
	return s, file, s.Validate()
}

// split parses a URL, and checks its scheme and the names of its parameters.
func split(text string) (*url.URL, url.Values, error) {
	if len(text) > maxURLBytes {
		return nil, nil, fmt.Errorf("the URL has %d bytes, limit %d", len(text), maxURLBytes)
	}
	u, err := url.Parse(text)
	if err != nil || parameters[u.Scheme] == nil || u.Host+u.Path == "" || u.Fragment != "" {
		return nil, nil, errors.New("the URL must be s3://bucket/prefix or file:///directory")
	}
	if u.User != nil {
		return nil, nil, errCredentials
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if known := parameters[u.Scheme]; !slices.Contains(known, name) {
			return nil, nil, fmt.Errorf("unknown parameter %q; %s has %s", name, u.Scheme,
				strings.Join(known, ", "))
		}
		if len(query[name]) > 1 || query.Get(name) == "" {
			return nil, nil, fmt.Errorf("parameter %s needs exactly one value", name)
		}
	}
	return u, query, nil
}

// parseEvery parses a duration, or a number of days such as 7d.
func parseEvery(text string) (time.Duration, error) {
	if number, isDays := strings.CutSuffix(text, "d"); isDays {
		if days, err := strconv.ParseUint(number, 10, 16); err == nil {
			return time.Duration(days) * 24 * time.Hour, nil
		}
	}
	every, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("every must be a time such as 15m, 1h or 7d, got %q", text)
	}
	return every, nil
}

// parseLog returns archive.Schedule.LogLag.
func parseLog(text string) (time.Duration, error) {
	switch text {
	case "off", "false":
		return 0, nil
	case "", "on", "true":
		return defaultLogLag, nil
	}
	lag, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("log must be on, off or a time such as 10s, got %q", text)
	}
	return lag, nil
}

// dirOf returns the bucket of file:///absolute or file:///C:/absolute.
func dirOf(u *url.URL) (archive.Bucket, error) {
	if u.Host != "" && u.Host != "localhost" {
		return nil, errors.New("a directory needs three slashes and its absolute path, as in " +
			"file:///mnt/backups")
	}
	dir := u.Path
	if rest := strings.TrimPrefix(dir, "/"); filepath.VolumeName(rest) != "" {
		dir = rest
	}
	dir, err := filepath.Abs(dir)
	return archive.Dir(dir), err
}

func bucket(u *url.URL, query url.Values, getenv func(string) string) (archive.Bucket, error) {
	env := func(name string) string { return strings.TrimSpace(getenv(name)) }
	c := s3.Config{
		Bucket: u.Host, Prefix: u.Path,
		Endpoint:  cmp.Or(query.Get("endpoint"), env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL")),
		Region:    cmp.Or(query.Get("region"), env("AWS_REGION"), env("AWS_DEFAULT_REGION")),
		AccessKey: env("AWS_ACCESS_KEY_ID"), SecretKey: env("AWS_SECRET_ACCESS_KEY"),
		SessionToken: env("AWS_SESSION_TOKEN"),
	}
	if c.UseRole = c.AccessKey == ""; c.UseRole != (c.SecretKey == "") {
		return nil, errors.New("s3 needs credentials in both AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY, or in neither for a role")
	}
	return s3.New(c)
}

// CheckCredentials returns an error if a bucket from Parse has no source of credentials. It does
// not contact the store.
func CheckCredentials(ctx context.Context, bucket archive.Bucket) error {
	if b, ok := bucket.(*s3.Bucket); ok {
		return b.CheckCredentials(ctx)
	}
	return nil
}
