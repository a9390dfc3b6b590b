package grpcapi

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/internal/pulse"
)

// healthTime is the time between two looks of a health stream.
const healthTime = time.Second

// served are the names under which health can be asked for. The empty one is the whole server.
var served = []string{
	"", apipb.Machine_ServiceDesc.ServiceName, apipb.KeyValue_ServiceDesc.ServiceName,
}

// health implements gRPC's health service. A node that should get requests serves; /readyz of HTTP
// has the reasons.
type health struct {
	healthpb.UnimplementedHealthServer
	server *Server
	pulse  pulse.Pulse
}

func (h *health) now() *healthpb.HealthCheckResponse {
	state := healthpb.HealthCheckResponse_NOT_SERVING
	s, err := h.pulse.Status(h.server.service)
	if _, ok := api.Checks(s, h.server.ctx.Err() != nil); ok && err == nil {
		state = healthpb.HealthCheckResponse_SERVING
	}
	return &healthpb.HealthCheckResponse{Status: state}
}

// Check implements healthpb.HealthServer.
func (h *health) Check(
	_ context.Context, r *healthpb.HealthCheckRequest,
) (*healthpb.HealthCheckResponse, error) {
	if !slices.Contains(served, r.GetService()) {
		return nil, status.Errorf(codes.NotFound, "no service %.255q", r.GetService())
	}
	return h.now(), nil
}

// List implements healthpb.HealthServer.
func (h *health) List(
	context.Context, *healthpb.HealthListRequest,
) (*healthpb.HealthListResponse, error) {
	now := h.now()
	list := &healthpb.HealthListResponse{Statuses: map[string]*healthpb.HealthCheckResponse{}}
	for _, name := range served {
		list.Statuses[name] = now
	}
	return list, nil
}

// Watch implements healthpb.HealthServer.
func (h *health) Watch(
	r *healthpb.HealthCheckRequest, out grpc.ServerStreamingServer[healthpb.HealthCheckResponse],
) error {
	if !slices.Contains(served, r.GetService()) { // as the protocol of health wants it
		return out.Send(&healthpb.HealthCheckResponse{
			Status: healthpb.HealthCheckResponse_SERVICE_UNKNOWN,
		})
	}
	look := time.NewTicker(healthTime)
	defer look.Stop()
	for last := healthpb.HealthCheckResponse_UNKNOWN; ; {
		if now := h.now(); now.Status != last {
			last = now.Status
			if out.Send(now) != nil {
				return out.Context().Err()
			}
		}
		select {
		case <-look.C:
		case <-h.server.ctx.Done():
			return out.Send(h.now())
		case <-out.Context().Done():
			return out.Context().Err()
		}
	}
}
