package main

import (
	"context"
	"crypto/tls"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// The APIs of a store.
const (
	throughGRPC = "through gRPC"
	goClient    = "Go client"
)

// storeConn is one connection to a store.
type storeConn struct {
	put   func(ctx context.Context, key string) error           // writes storeValue
	get   func(ctx context.Context, key string) (string, error) // linearizable
	close func() error
}

// storeDialer returns a connection to a server. Its handshake may wait for the first request.
type storeDialer func(address string, secure *tls.Config) (storeConn, error)

func newGRPCClient(address string, secure *tls.Config) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(credentials.NewTLS(secure)))
}

func dialTidelockStub(address string, secure *tls.Config) (storeConn, error) {
	c, err := newGRPCClient(address, secure)
	if err != nil {
		return storeConn{}, err
	}
	kv, value := apipb.NewKeyValueClient(c), &apipb.PutRequest_Data{Data: []byte(storeValue)}
	return storeConn{
		put: func(ctx context.Context, key string) error {
			_, err := kv.Put(ctx, &apipb.PutRequest{Key: key, Content: value})
			return err
		},
		get: func(ctx context.Context, key string) (string, error) {
			answer, err := kv.Get(ctx, &apipb.GetRequest{Key: key, Data: true})
			return string(answer.GetData()), err
		},
		close: c.Close,
	}, nil
}

func dialEtcdStub(address string, secure *tls.Config) (storeConn, error) {
	c, err := newGRPCClient(address, secure)
	if err != nil {
		return storeConn{}, err
	}
	kv, value := etcdserverpb.NewKVClient(c), []byte(storeValue)
	return storeConn{
		put: func(ctx context.Context, key string) error {
			_, err := kv.Put(ctx, &etcdserverpb.PutRequest{Key: []byte(key), Value: value})
			return err
		},
		get: func(ctx context.Context, key string) (string, error) {
			return onlyValue(kv.Range(ctx, &etcdserverpb.RangeRequest{Key: []byte(key)}))
		},
		close: c.Close,
	}, nil
}

// onlyValue returns the value of a range with one key, or else the empty string.
func onlyValue(r *etcdserverpb.RangeResponse, err error) (string, error) {
	if err != nil || len(r.Kvs) != 1 {
		return "", err
	}
	return string(r.Kvs[0].Value), nil
}

func dialTidelockClient(address string, secure *tls.Config) (storeConn, error) {
	c, err := tidelock.DialConfig(context.Background(),
		tidelock.Config{Endpoints: []string{address}, TLS: secure, Timeout: patience})
	if err != nil {
		return storeConn{}, err
	}
	return storeConn{
		put: func(ctx context.Context, key string) error {
			_, err := tidelock.Call[string](ctx, c, "put", key, storeValue)
			return err
		},
		get: func(ctx context.Context, key string) (string, error) {
			return tidelock.Query[string](ctx, c, "get", key)
		},
		close: c.Close,
	}, nil
}

func newEtcdClient(address string, secure *tls.Config) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints: []string{"https://" + address}, TLS: secure, Logger: zap.NewNop(),
	})
}

func dialEtcdClient(address string, secure *tls.Config) (storeConn, error) {
	c, err := newEtcdClient(address, secure)
	if err != nil {
		return storeConn{}, err
	}
	return storeConn{
		put: func(ctx context.Context, key string) error {
			_, err := c.Put(ctx, key, storeValue)
			return err
		},
		get: func(ctx context.Context, key string) (string, error) {
			reply, err := c.Get(ctx, key)
			return onlyValue((*etcdserverpb.RangeResponse)(reply), err)
		},
		close: c.Close,
	}, nil
}
