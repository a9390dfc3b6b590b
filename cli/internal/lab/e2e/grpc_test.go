package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// stranger is a gRPC client that knows the name of a service and nothing of its messages.
type stranger struct {
	conn    *grpc.ClientConn
	service protoreflect.ServiceDescriptor
}

// meet asks a server for the description of the service Machine.
func meet(t *testing.T, address string) stranger {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), httpTime)
	defer cancel()
	s, err := discover(ctx, address, "tidelock.v1.Machine")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.conn.Close() })
	return s
}

// discover connects to a server, and gets the description of a service by reflection.
func discover(ctx context.Context, address, service string) (stranger, error) {
	c, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return stranger{}, err
	}
	found, err := describeService(ctx, c, service)
	if err != nil {
		return stranger{}, errors.Join(err, c.Close())
	}
	return stranger{c, found.(protoreflect.ServiceDescriptor)}, nil
}

func describeService(
	ctx context.Context, c *grpc.ClientConn, name string,
) (protoreflect.Descriptor, error) {
	stream, err := reflectionpb.NewServerReflectionClient(c).ServerReflectionInfo(ctx,
		grpc.WaitForReady(true))
	if err != nil {
		return nil, err
	}
	if err := stream.Send(&reflectionpb.ServerReflectionRequest{
		MessageRequest: &reflectionpb.ServerReflectionRequest_FileContainingSymbol{
			FileContainingSymbol: name,
		},
	}); err != nil {
		return nil, err
	}
	answer, err := stream.Recv()
	if err != nil {
		return nil, err
	}
	var described descriptorpb.FileDescriptorSet
	for _, data := range answer.GetFileDescriptorResponse().GetFileDescriptorProto() {
		file := new(descriptorpb.FileDescriptorProto)
		if err := proto.Unmarshal(data, file); err != nil {
			return nil, err
		}
		described.File = append(described.File, file)
	}
	files, err := protodesc.NewFiles(&described)
	if err != nil {
		return nil, err
	}
	return files.FindDescriptorByName(protoreflect.FullName(name))
}

// invoke calls a method with a message in JSON.
func (s stranger) invoke(ctx context.Context, method, message string) (*dynamicpb.Message, error) {
	m := s.service.Methods().ByName(protoreflect.Name(method))
	if m == nil {
		return nil, fmt.Errorf("%s has no method %s", s.service.FullName(), method)
	}
	request, answer := dynamicpb.NewMessage(m.Input()), dynamicpb.NewMessage(m.Output())
	if err := protojson.Unmarshal([]byte(message), request); err != nil {
		return nil, err
	}
	path := fmt.Sprintf("/%s/%s", s.service.FullName(), method)
	return answer, s.conn.Invoke(ctx, path, request, answer)
}

// call calls a method with a message in JSON, and returns the value of the answer in JSON.
func (s stranger) call(t *testing.T, method, message string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), httpTime)
	defer cancel()
	answer, err := s.invoke(ctx, method, message)
	if err != nil {
		t.Fatalf("%s %s: %v", method, message, err)
	}
	value := answer.Get(answer.Descriptor().Fields().ByName("value")).Message().Interface()
	text, err := protojson.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestGRPCOutlivesTheLeader kills the leader under a client of another node and under a gateway.
// Each command through the gateway is carried out once.
func TestGRPCOutlivesTheLeader(t *testing.T) {
	script, err := filepath.Abs("testdata/herald.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := programs.Cluster(t, 3, "--script", script)
	leader := c.Leader(t)
	address := fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
	gateway := programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", address,
		"--nodes", c.Endpoints(), "--drain-delay", "0s")
	gateway.WaitFor(t, "gateway is running")
	direct, behind := meet(t, c.Node(leader%3+1).API), meet(t, address)
	const last = 20
	for i := range last {
		if i == last/2 {
			c.Node(leader).Kill(t)
		}
		if got, want := behind.call(t, "Call", `{"name":"tell"}`), fmt.Sprint(i+1); got != want {
			t.Fatalf("command %d: got %s", i+1, got)
		}
	}
	if got := direct.call(t, "Query", `{"name":"told"}`); got != fmt.Sprint(last) {
		t.Errorf("the other node: got %s, want %d", got, last)
	}
	if code := gateway.Stop(t); code != exit.OK {
		t.Errorf("the gateway ended with code %d", code)
	}
}
