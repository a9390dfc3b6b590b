package grpcapi

import (
	"context"
	"crypto/tls"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// identify adds the credentials of the client to the context of a call.
func identify(ctx context.Context) context.Context {
	client, ok := peer.FromContext(ctx)
	if !ok {
		return ctx
	}
	var state *tls.ConnectionState
	auth := client.AuthInfo
	if own, ok := auth.(connInfo); ok {
		auth = own.AuthInfo
	}
	if info, ok := auth.(credentials.TLSInfo); ok {
		state = &info.State
	}
	from := api.Credentials(metadata.ValueFromIncomingContext(ctx, "authorization"), state)
	if from != nil {
		from.Address = client.Addr.String()
	}
	return core.WithCredentials(ctx, from)
}
