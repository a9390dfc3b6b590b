package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// The jobs of the APIs, the gateway, and the commands that call a machine.

// The URLs of the machine shop.
const (
	shopAtNodes   = "https://db.example.org:8101/v1/machines/shop"
	shopAtGateway = "https://api.example.org:8001/v1/machines/shop"
)

const (
	asRoot      = `-H "Authorization: Bearer $TOKEN"`
	curlAsRoot  = "curl -sS --fail-with-body -m 15 --cacert certs/ca.pem " + asRoot
	curlRefused = exit.Code(22) // of curl, for a status of 400 or more
)

// apisJob uses each API of each node.
func apisJob(s *site) {
	for _, h := range s.hosts {
		curl := h.curl(8101) + " " + asRoot
		s.useAPIs(curl, clusterName, h.ip, 8101)
		s.desk.run("%s https://db.example.org:8101/v1/cluster/nodes", curl).lacks(`"error"`)
		s.desk.writeBy(h.curl(8200) + " -X POST http://db.example.org:8200/add/$n")
	}
}

// useAPIs writes to the ledger by each API of a node or gateway, and reads its pages.
func (s *site) useAPIs(curl, name, ip string, port int) {
	s.t.Helper()
	address, url := fmt.Sprint(ip, ":", port), fmt.Sprint("https://", name, ":", port)
	s.desk.writeBy(fmt.Sprintf("RAFT_TOKEN=$TOKEN raft-client call add $n --on-machine shop "+
		"--endpoints %s --tls.ca certs/ca.pem --tls.name %s", address, name))
	s.desk.writeBy(fmt.Sprintf("%s -d [$n] %s/v1/machines/shop/commands/add", curl, url))
	for api, write := range map[string]func(string, *tls.Config, int64) error{
		"gRPC": s.addByGRPC, "Redis": s.addByRedis,
	} {
		n := s.ledger.next.Add(1)
		err := write(address, s.dialer(name).Config(), n)
		s.ledger.note(n, err == nil)
		if err != nil {
			s.t.Errorf("%s at %s: %v", api, address, err)
		}
	}
	s.desk.run("%s %s/ui -L", curl, url).is(`(?i)<!doctype html>`)
	s.desk.run("%s %s/openapi.json", curl, url).is(`"openapi"`)
	s.desk.run("%s %s/metrics", curl, url).is(`(?m)^tidelock_`)
	s.desk.run("%s %s/v1/machines", curl, url).is(`"name":"shop"`)
	s.desk.run("%s %s/v1/machines/shop/state/tally?limit=1", curl, url).is(`"rows":\[\[1,1]`)
	s.desk.await(noFinding, "%s %s/v1/cluster/why | %s", curl, url, listFindings)
}

func (s *site) addByGRPC(address string, config *tls.Config, n int64) error {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(config)))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), requestTime)
	defer cancel()
	service, err := describeService(ctx, conn, "tidelock.v1.Machine")
	if err != nil {
		return err
	}
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+s.token, "raft-machine",
		"shop")
	_, err = stranger{conn, service.(protoreflect.ServiceDescriptor)}.
		invoke(ctx, "Call", fmt.Sprintf(`{"name":"add","args":[%d]}`, n))
	return err
}

func (s *site) addByRedis(address string, config *tls.Config, n int64) error {
	conn, err := tls.Dial("tcp", address, config)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(requestTime)); err != nil {
		return err
	}
	replies := bufio.NewReader(conn)
	for _, step := range [][3]string{
		{"AUTH", s.token, "+OK\r\n"}, {"add", fmt.Sprint(n), fmt.Sprintf(":%d\r\n", n)},
	} {
		name, argument, want := step[0], step[1], step[2]
		_, err := fmt.Fprintf(conn, "*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(name), name, len(argument),
			argument)
		if err != nil {
			return err
		}
		if got, err := replies.ReadString('\n'); got != want {
			return fmt.Errorf("%s: got %q and %v, want %q", name, got, err, want)
		}
	}
	return nil
}

// startGateway starts a gateway with the configuration file on a host, as api.example.org.
func (s *site) startGateway(h *computer, flags string) {
	s.t.Helper()
	s.names.set("api.example.org", h)
	h.background("tidelock gateway --config " + configFile + " " + flags)
	s.desk.await(``, "%s %s https://api.example.org:8001/readyz", curlAsRoot, s.curlFlags)
}

// gatewayJob uses each API of a gateway that has only the configuration file, and then restarts
// the nodes behind it.
func gatewayJob(s *site) {
	h := s.entrance
	s.startGateway(h, "")
	s.useAPIs(curlAsRoot, "api.example.org", h.ip, 8001)
	for _, each := range s.hosts {
		each.stop()
		s.desk.writeBy(curlAsRoot + " -d [$n] " + shopAtGateway + "/commands/add")
		each.start()
		each.awaitProbe("readyz")
		s.awaitHealth()
	}
}

// gatewayWhyJob asks a gateway why, whose certificate and name are not those of the nodes.
func gatewayWhyJob(s *site) {
	s.startGateway(s.entrance, "--tls.ca /etc/tidelock/ca.pem")
	p := s.desk.run("RAFT_TOKEN=$TOKEN raft-client cluster why --endpoints api.example.org:8001 " +
		"--tls.ca certs/ca.pem")
	p.is()
	p.lacks(`wrong_certificate|tls_mismatch`)
}

// keysJob runs the commands of the key-value store on a machine that the first host lacks.
func keysJob(s *site) {
	s.desk.run("raft-client machine create keys --script kv").ok()
	s.desk.run("raft-client machine set keys --nodes %d,%d,%d",
		s.founder.id, s.voter.id, s.spare.id).ok()
	const client = "RAFT_ON_MACHINE=keys raft-client"
	h := s.entrance
	h.run("%s put a 1", client).is(`^OK`)
	h.run(`%s txn '{"conditions": [{"key": "a", "value": "1"}], `+
		`"writes": [{"op": "put", "key": "b", "value": "2"}]}'`, client).is(`^OK`)
	h.run("printf 'put c 3\\nget b\\n' | %s batch -", client).is(`(?m)^2$`)
	h.run("%s del a", client).is(`^true`)
	h.run("%s keys", client).is(`^b\nc\n$`)
	const writeOften = "{ while %s put w 1; do sleep 0.2; done &>/dev/null & }"
	h.run(writeOften+"; %[1]s watch --keys w --count 1; kill $!", client).is(`"key":"w"`)
	h.run("%s lock job -- raft-client get c", client).is(`^3\n`)
	h.run("raft-client get c").is(`^\(nil\)`)
}

// addWallet configures the service by which machines call each other, and creates the machine
// wallet that uses it.
func (s *site) addWallet() {
	s.t.Helper()
	s.desk.run("raft-client user add payer --no-password").ok()
	s.desk.run("raft-client role grant payer write --on command:deposit --on-machine shop").ok()
	s.desk.run(`echo "Authorization: Bearer $(raft-client token create payer)" ` +
		`>certs/payer.headers`).ok()
	s.install("payer.headers")
	s.configure("[service.machines]", "url = https://db.example.org:8101/v1/machines",
		"allow = POST */commands/deposit", "headers_file = /etc/tidelock/payer.headers",
		"ca_file = /etc/tidelock/ca.pem", "machines = wallet")
	s.desk.run("raft-client machine create wallet --script wallet.lua").ok()
}

// transfer has wallet call shop, which must have no funds yet.
func (s *site) transfer(id string) {
	s.t.Helper()
	s.desk.run("raft-client call transfer %s shop 5 --on-machine wallet", id).ok()
	s.desk.await(`^200\n`, "raft-client query sent %s --on-machine wallet; "+
		"raft-client calls list --on-machine wallet", id)
	s.desk.run("raft-client query funds --on-machine shop").is(`^5\n`)
}

// callsJob has one machine call another, and decides about held calls.
func callsJob(s *site) {
	s.addWallet()
	s.transfer("first")
	const client = "RAFT_ON_MACHINE=wallet raft-client"
	h := s.entrance
	h.run("%s call misdirect second", client).ok()
	id := h.await(`(?m)^(\S+) +held`, "%s calls list", client)
	h.run("%s calls retry %s", client, id).ok()
	id = h.await(`(?m)^(\S+) +held`, "%s calls list", client)
	h.run("%s calls answer %s 204", client, id).ok()
	h.await(`^204\n`, "%s query sent second", client)
	h.run("%s call misdirect third", client).ok()
	h.await(`(?m)^\S+ +held`, "%s calls list", client)
	h.run("%s calls drop --service machines --held", client).ok()
	h.run("%s calls list", client).lacks(`held`)
}

// timersJob decides about held timers.
func timersJob(s *site) {
	const client = "RAFT_ON_MACHINE=shop raft-client"
	h := s.entrance
	h.run("%s call bill", client).ok()
	id := h.await(`(?m)^(\S+) +held`, "%s timers list --held", client)
	h.awaitFinding("timers_held")
	h.run("%s timers drop %s", client, id).ok()
	h.run("%s call bill", client).ok()
	h.await(`(?m)^\S+ +held`, "%s timers list --held", client)
	h.run("%s call deposit 800", client).ok()
	h.run("%s timers retry --command charge", client).ok()
	h.await(`^300\n`, "%s query funds", client)
	h.run("%s timers list", client).lacks(`charge`)
}
