package grpcapi

import (
	"context"
	"encoding/json"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/internal/operate"
)

// machine implements the methods of the service Machine that are not in the table direct.
type machine struct {
	apipb.UnimplementedMachineServer
	server *Server
}

// Status describes this node.
func (m *machine) Status(ctx context.Context, _ *emptypb.Empty) (*structpb.Struct, error) {
	return m.Cluster(ctx, &apipb.ClusterRequest{Operation: "status"})
}

// Cluster describes or changes the cluster.
func (m *machine) Cluster(ctx context.Context, r *apipb.ClusterRequest) (*structpb.Struct, error) {
	var arguments []byte
	if a := r.GetArguments(); a != nil {
		var err error
		if arguments, err = json.Marshal(a.AsMap()); err != nil {
			return nil, api.Malformed("arguments: %v", err)
		}
	}
	x := exchangeOf(ctx)
	if err := x.choose(r.GetMachine()); err != nil {
		return nil, err
	}
	if err := x.checkOperation(r.GetOperation()); err != nil {
		return nil, err
	}
	c := operate.Cluster{Service: x.machine.Service, Surveyor: m.server.node.Surveyor,
		Guard: x.machine.Guard, Submit: x.do}
	text, err := c.Do(ctx, r.GetOperation(), arguments)
	if err != nil {
		return nil, err
	}
	document := new(structpb.Struct)
	return document, protojson.Unmarshal(text, document)
}
