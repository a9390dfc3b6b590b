package grpcapi

import (
	"google.golang.org/grpc"

	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// direct has the methods that carry values of the machine. Their handlers read and write the wire
// format themselves, and replace the generated ones.
var direct = map[string]func(*exchange) error{
	apipb.Machine_Call_FullMethodName:    (*exchange).command,
	apipb.Machine_Query_FullMethodName:   (*exchange).query,
	apipb.Machine_Follow_FullMethodName:  (*exchange).follow,
	apipb.Machine_Watch_FullMethodName:   (*exchange).watch,
	apipb.KeyValue_Put_FullMethodName:    (*exchange).put,
	apipb.KeyValue_Get_FullMethodName:    (*exchange).get,
	apipb.KeyValue_Delete_FullMethodName: (*exchange).delete,
}

// registrar is a gRPC server whose methods all run in an exchange.
type registrar struct {
	*grpc.Server
	api *Server
}

// RegisterService implements grpc.ServiceRegistrar. To gRPC, a method with one request and one
// answer is a stream in neither direction.
func (r registrar) RegisterService(generated *grpc.ServiceDesc, service any) {
	own := *generated
	own.Methods, own.Streams = nil, nil
	add := func(d grpc.StreamDesc, handle func(*exchange) error) {
		method := "/" + own.ServiceName + "/" + d.StreamName
		if direct[method] != nil {
			handle = direct[method]
		}
		d.Handler = func(_ any, stream grpc.ServerStream) error {
			return r.api.serve(stream, method, &d, handle)
		}
		own.Streams = append(own.Streams, d)
	}
	for _, m := range generated.Methods {
		add(grpc.StreamDesc{StreamName: m.MethodName}, func(x *exchange) error {
			reply, err := m.Handler(service, x.Context(), x.RecvMsg, nil)
			if err != nil {
				return err
			}
			return x.SendMsg(reply)
		})
	}
	for _, d := range generated.Streams {
		add(d, func(x *exchange) error { return d.Handler(service, x) })
	}
	r.Server.RegisterService(&own, service)
}
