package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// The users of a store. Each logs in with a client certificate, so no request has a password or
// a token to verify.
const (
	rootUser    = "root"
	loadUser    = "load"    // may read and write
	unknownUser = "unknown" // has a certificate, but no account
)

// store is a key-value store on three servers, with TLS and access control.
type store struct {
	name      string
	certs     string // the directory of `tidelock certs`
	addresses []string
	pids      []int
	leader    func() (int, error)    // an index of addresses, or noLeader
	dial      map[string]storeDialer // by API
}

const noLeader = -1

// awaitLeader waits until the store has a leader, and returns its index.
func (s *store) awaitLeader() (leader int, err error) {
	timeout := await(func() bool { leader, err = s.leader(); return err != nil || leader != noLeader })
	return leader, cmp.Or(err, timeout)
}

// tlsOf returns the configuration with which a user logs in.
func (s *store) tlsOf(user string) (*tls.Config, error) {
	files := filepath.Join(s.certs, "client-"+user)
	return transport.TLSInfo{
		CertFile: files + ".pem", KeyFile: files + ".key",
		TrustedCAFile: filepath.Join(s.certs, "ca.pem"),
	}.ClientConfig()
}

// connect opens the connections of a load. The result has to be closed even after an error.
func (s *store) connect(l storeLoad, user string) (*storeClients, error) {
	c := &storeClients{store: s, clients: l.clients, keys: 1}
	secure, err := s.tlsOf(user)
	if err == nil {
		c.leader, err = s.awaitLeader()
	}
	for i := 0; i < l.connections && err == nil; i++ {
		server := c.leader
		if l.isSpread {
			server = i % len(s.addresses)
		}
		var conn storeConn
		if conn, err = s.dial[l.api](s.addresses[server], secure); err == nil {
			c.connections = append(c.connections, conn)
		}
	}
	return c, err
}

// stock writes every key, and checks that the store refuses an unknown user.
func (s *store) stock(keys int) error {
	const step = 200 * time.Millisecond
	c, err := s.connect(storeLoad{api: goClient, clients: 256, connections: 1}, loadUser)
	defer c.Close()
	for c.keys = keys; err == nil && c.puts.Load() < int64(keys); {
		_, err = c.run(step)
	}
	if err != nil {
		return fmt.Errorf("fill %s: %w", s.name, err)
	}
	unknown, err := s.connect(storeLoad{api: throughGRPC, clients: 1, connections: 1}, unknownUser)
	defer unknown.Close()
	if err == nil {
		_, err = unknown.run(step)
	}
	if code := status.Code(err); code != codes.Unauthenticated && code != codes.PermissionDenied {
		return fmt.Errorf("the put of an unknown user to %s: got %v, want a refusal", s.name, err)
	}
	return nil
}

// tidelockStore returns the store of a deployment with TLS and access control.
func tidelockStore(d *deployment) *store {
	return &store{
		name: "Tidelock", certs: filepath.Join(d.dir, "certs"), addresses: d.apis, pids: d.pids(),
		dial: map[string]storeDialer{throughGRPC: dialTidelockStub, goClient: dialTidelockClient},
		leader: func() (int, error) {
			out, err := d.command("status --output json").Output()
			var nodes []struct {
				Endpoint string
				Status   struct{ Groups [1]struct{ Role string } }
			}
			err = errors.Join(err, json.Unmarshal(out, &nodes))
			for _, n := range nodes {
				if n.Status.Groups[0].Role == "leader" {
					return slices.Index(d.apis, n.Endpoint), err
				}
			}
			return noLeader, err
		},
	}
}

// startEtcdStore starts three servers of etcd as the replicas of c.
func startEtcdStore(c *cluster, dir, certs string) (*store, error) {
	peers, err := freeAddresses(3)
	if err != nil {
		return nil, err
	}
	s := &store{
		name: "etcd", certs: certs,
		dial: map[string]storeDialer{throughGRPC: dialEtcdStub, goClient: dialEtcdClient},
		leader: func() (int, error) {
			for i, p := range c.replicas {
				if leads, err := p.ask(askLeads); leads || err != nil {
					return i, err
				}
			}
			return noLeader, nil
		},
	}
	for i := range peers {
		p, err := startProcess(system.Etcd, i+1, peers, dir, setup{Certs: certs})
		if err != nil {
			return nil, err
		}
		c.replicas, s.addresses = append(c.replicas, p), append(s.addresses, p.address)
	}
	s.pids = c.processes()
	return s, enableEtcdAccess(s)
}

// enableEtcdAccess adds the users, and turns authentication on.
func enableEtcdAccess(s *store) error {
	leader, err := s.awaitLeader()
	secure, tlsErr := s.tlsOf(rootUser)
	if err := errors.Join(err, tlsErr); err != nil {
		return err
	}
	c, err := newEtcdClient(s.addresses[leader], secure)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for _, user := range []string{rootUser, loadUser} { // each has the role of the same name
		_, userErr := c.UserAddWithOptions(ctx, user, "", &clientv3.UserAddOptions{NoPassword: true})
		_, roleErr := c.RoleAdd(ctx, user)
		_, grantErr := c.UserGrantRole(ctx, user, user)
		err = errors.Join(err, userErr, roleErr, grantErr)
	}
	const all = "\x00" // as the first key and as the end of a range
	_, grantErr := c.RoleGrantPermission(ctx, loadUser, all, all,
		clientv3.PermissionType(clientv3.PermReadWrite))
	_, enableErr := c.AuthEnable(ctx)
	return errors.Join(err, grantErr, enableErr)
}
