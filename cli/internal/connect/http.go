package connect

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// MaxAnswerBytes limits the answer of a node to Get.
const MaxAnswerBytes = 32 << 20

// Get returns the body of a route of the HTTP API at an endpoint, with the TLS and the credentials
// of o. Unless id is zero, any other node refuses. It uses no proxy and follows no redirection.
func Get(
	ctx context.Context, o Options, endpoint string, id core.NodeID, path string,
) ([]byte, error) {
	name, _ := client.SplitEndpoint(endpoint)
	scheme, transport := "http://", &http.Transport{DisableKeepAlives: true}
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return port.NewResolver(nil).Dial(ctx, endpoint, nil)
	}
	if o.TLS != nil {
		scheme = "https://"
		transport.DialTLSContext = func(context.Context, string, string) (net.Conn, error) {
			return o.TLS.Dial(secure.WithEndpoints(ctx, o.Addresses()), endpoint)
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+name+path, nil)
	if err != nil {
		return nil, err
	}
	if header := api.Authorization(o.Credentials); header != "" {
		request.Header.Set("Authorization", header)
	}
	if id != 0 {
		request.Header.Set("Raft-Target", fmt.Sprint(id))
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("HTTP at %s: %w", endpoint, err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(io.LimitReader(response.Body, MaxAnswerBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read answer: %w", err)
	case len(data) > MaxAnswerBytes:
		return nil, fmt.Errorf("the answer has more than %d bytes", MaxAnswerBytes)
	case response.StatusCode != http.StatusOK:
		body := api.Body{Message: http.StatusText(response.StatusCode)}
		_ = json.Unmarshal(data, &body) // the answer of a proxy is no JSON
		return nil, fmt.Errorf("status %d: %.200s", response.StatusCode, body.Message)
	}
	return data, nil
}
