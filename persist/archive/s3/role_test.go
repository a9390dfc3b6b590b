package s3_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/archive/s3"
)

// issuer is the address of the services for roles. Like every address of a world, it is in memory.
const issuer = "127.0.0.1:9"

// issue answers as AWS documents it for AssumeRoleWithWebIdentity, the credentials of a container,
// and IMDSv2. A key is valid for an hour, and has the minute of its issue in its name.
func issue(to http.ResponseWriter, r *http.Request) {
	key := time.Now().UTC().Format("key1504")
	ends := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	const roles = "/latest/meta-data/iam/security-credentials/"
	hasSession := r.Header.Get("X-aws-ec2-metadata-token") == "session"
	switch path := r.URL.Path; {
	case r.FormValue("Action") == "AssumeRoleWithWebIdentity" &&
		r.FormValue("WebIdentityToken") == "proof" && r.FormValue("RoleArn") == "arn:backups":
		fmt.Fprintf(to, `<AssumeRoleWithWebIdentityResponse
			xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>
			<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
			<SessionToken>token</SessionToken><Expiration>%s</Expiration></Credentials>
			</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, key, ends)
	case r.Method == http.MethodPut && path == "/latest/api/token":
		fmt.Fprint(to, "session")
	case path == roles && hasSession:
		fmt.Fprint(to, "backups")
	case path == roles+"backups" && hasSession,
		path == "/task" && r.Header.Get("Authorization") == "proof":
		fmt.Fprintf(to, `{"Code":"Success","AccessKeyId":%q,"SecretAccessKey":"s","Token":"token",
			"Expiration":%q}`, key, ends)
	default:
		to.WriteHeader(http.StatusUnauthorized)
	}
}

// roles returns the environment of each kind of role.
func roles(t *testing.T) map[string]map[string]string {
	proof := filepath.Join(t.TempDir(), "token")
	check(t, os.WriteFile(proof, []byte("proof"), 0o600))
	const url = "http://" + issuer
	return map[string]map[string]string{
		"web identity": {
			"AWS_WEB_IDENTITY_TOKEN_FILE": proof, "AWS_ROLE_ARN": "arn:backups", "AWS_ENDPOINT_URL_STS": url,
		},
		"container": {
			"AWS_CONTAINER_CREDENTIALS_FULL_URI": url + "/task",
			"AWS_CONTAINER_AUTHORIZATION_TOKEN":  "proof",
		},
		"pod": {
			"AWS_CONTAINER_CREDENTIALS_FULL_URI":     url + "/task",
			"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": proof,
		},
		"instance": {"AWS_EC2_METADATA_SERVICE_ENDPOINT": url + "/"},
	}
}

// withRoles runs a test with each kind of role. serve gets the requests for credentials.
func withRoles(t *testing.T, serve http.HandlerFunc, test func(*world, *s3.Bucket)) {
	for name, env := range roles(t) {
		t.Run(name, func(t *testing.T) {
			for name, value := range env {
				t.Setenv(name, value)
			}
			inWorld(t, func(w *world) {
				w.strike(func(to http.ResponseWriter, r *http.Request) bool {
					if r.Host == issuer {
						serve(to, r)
					}
					return r.Host == issuer
				})
				b, err := s3.New(s3.Config{
					Endpoint: endpoint, Region: "north", Bucket: "backups", UseRole: true,
				})
				check(w.T, err)
				test(w, b)
			})
		})
	}
}

func TestCredentialsOfARoleAreRenewed(t *testing.T) {
	var isDown atomic.Bool
	withRoles(t, func(to http.ResponseWriter, r *http.Request) {
		if isDown.Load() {
			to.WriteHeader(http.StatusServiceUnavailable)
		} else {
			issue(to, r)
		}
	}, func(w *world, b *s3.Bucket) {
		want := func(pause time.Duration, down bool, key string) {
			w.Helper()
			isDown.Store(down)
			<-time.After(pause)
			_, err := list(w.ctx, b)
			h := w.seen()[len(w.seen())-1].Header
			if err != nil || !strings.Contains(h.Get("Authorization"), "Credential="+key+"/") ||
				h.Get("X-Amz-Security-Token") != "token" {
				w.Errorf("got %v with %v, want %s", err, h, key)
			}
		}
		want(0, false, "key0000")
		want(30*time.Minute, false, "key0000")
		want(20*time.Minute, true, "key0000") // it is still valid
		want(time.Minute, false, "key0051")
		isDown.Store(true)
		<-time.After(time.Hour)
		if _, err := list(w.ctx, b); !errors.Is(err, archive.ErrNoAnswer) {
			w.Errorf("after its end: got %v", err)
		}
	})
}

func TestMissingCredentialsAreReportedSoon(t *testing.T) {
	for name, serve := range map[string]http.HandlerFunc{
		"refused": http.NotFound,
		"empty":   func(to http.ResponseWriter, _ *http.Request) { fmt.Fprint(to, "{}") },
		"silent": func(_ http.ResponseWriter, r *http.Request) {
			_ = r.ParseForm() // the server notices the end of a request only after its body
			<-r.Context().Done()
		},
	} {
		withRoles(t, serve, func(w *world, b *s3.Bucket) {
			limit, isInstance := 25*time.Second, strings.Contains(w.Name(), "instance")
			if isInstance {
				limit = 3 * time.Second
			}
			began := time.Now()
			_, err := list(w.ctx, b)
			if took := time.Since(began); !errors.Is(err, s3.ErrNoCredentials) || took > limit {
				w.Errorf("%s: got %v after %v", name, err, took)
			}
			if err := b.CheckCredentials(w.ctx); errors.Is(err, s3.ErrNoCredentials) != isInstance {
				w.Errorf("%s: the check: got %v", name, err)
			}
			for _, r := range w.seen() {
				if r.Host != issuer {
					w.Errorf("%s: got a request to %s", name, r.Host)
				}
			}
		})
	}
}

func TestInstanceIsNotAskedIfThatIsDisabled(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	_, err := s3.New(s3.Config{Endpoint: endpoint, Bucket: "backups", UseRole: true})
	if !errors.Is(err, s3.ErrNoCredentials) {
		t.Errorf("got %v", err)
	}
}
