package grpcapi

import (
	"context"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Describe lists the commands and queries of the machine.
func (m *machine) Describe(ctx context.Context, _ *emptypb.Empty) (*structpb.Struct, error) {
	x := exchangeOf(ctx)
	if err := x.choose(""); err != nil {
		return nil, err
	}
	reply, err := x.do(core.RequestQuery, api.DescribeQuery())
	if err != nil {
		return nil, err
	}
	d, err := api.DecodeDescription(reply.Result.Value)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(api.DescriptionOf(d))
	if err != nil {
		return nil, fmt.Errorf("encode description: %w", err)
	}
	document := new(structpb.Struct)
	return document, protojson.Unmarshal(text, document)
}
