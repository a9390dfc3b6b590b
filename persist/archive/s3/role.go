package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// roleTime bounds a request for credentials, and instanceTime one to the instance, which most
	// hosts without a role never answer.
	roleTime, instanceTime = 10 * time.Second, 1500 * time.Millisecond
	// firstPatience replaces patience until a role has given credentials, since it may be set up
	// wrongly.
	firstPatience = 5 * time.Second
	// renewalPause is the time between two attempts to renew credentials that are still valid.
	renewalPause = 30 * time.Second
)

// ErrNoCredentials is returned with Config.UseRole if the role has never given credentials.
var ErrNoCredentials = errors.New(
	"s3 needs credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a role")

// role is the library's provider, with the endpoints and time limits that it leaves to its caller.
// credentials.Credentials serializes the calls.
type role struct {
	credentials.IAM
	source    string // for messages
	isAssumed bool   // nothing in the environment says that there is a role

	last credentials.Value // zero: there was none yet
}

// newRole returns the role that the environment names, by the same order as the library.
func newRole(region string) (*role, error) {
	transport, err := minio.DefaultTransport(true)
	if err != nil {
		return nil, err
	}
	r := &role{IAM: credentials.IAM{Region: region, Client: &http.Client{
		Transport: transport, Timeout: roleTime,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}}
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		r.source = "the web identity"
		r.Endpoint = cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"))
		return r, nil
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "",
		os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		r.source = "the container"
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return nil, ErrNoCredentials
	default:
		r.source, r.Client.Timeout = "the instance", instanceTime
		r.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
		r.isAssumed = true
	}
	transport.Proxy = nil // these services are local, and a proxy would see the keys
	return r, nil
}

// RetrieveWithCredContext implements credentials.Provider. Credentials are renewed before they
// expire, so after a failure the last ones may still serve.
func (r *role) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := r.IAM.RetrieveWithCredContext(c)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = errors.New("the response lacks an access key or a secret key")
	}
	left := time.Until(r.last.Expiration)
	switch {
	case err == nil:
		r.last = v
		return v, nil
	case left > 0:
		r.SetExpiration(time.Now().Add(min(left, renewalPause)), 0)
		return r.last, nil
	}
	r.SetExpiration(time.Time{}, 0)
	if r.last.AccessKeyID != "" {
		return v, &roleError{fmt.Errorf("renew the credentials of %s: %.300s", r.source, err), patience}
	}
	e := &roleError{error: fmt.Errorf("%w; %s gives none: %.300s", ErrNoCredentials, r.source, err)}
	if !r.isAssumed {
		e.patience = firstPatience
	}
	return v, e
}

// roleError is a failure to get credentials.
type roleError struct {
	error
	patience time.Duration
}

// Unwrap returns the failure.
func (e *roleError) Unwrap() error { return e.error }

// CheckCredentials returns ErrNoCredentials if only the instance could have a role, and has none.
// It asks no other source: the environment names those, so their failures may pass.
func (b *Bucket) CheckCredentials(ctx context.Context) error {
	if b.role == nil || !b.role.isAssumed {
		return nil
	}
	_, err := b.keys.GetWithContext(&credentials.CredContext{Context: ctx})
	return err
}
