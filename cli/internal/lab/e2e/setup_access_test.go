package e2e

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// The jobs of docs/operate/access.md and tls.md.

func accessJob(s *site) {
	h := s.entrance
	const asAnn = "RAFT_TOKEN=$(cat ann.token) raft-client"
	h.run("raft-client user add ann --role read --no-password").ok()
	h.run("raft-client token create ann >ann.token").ok()
	h.run("%s access status", asAnn).is(`\bann\b`)
	h.run("%s call cancel 1 --on-machine shop", asAnn).exits(exit.Failed, `forbidden`)
	h.run("raft-client role grant ann write --on 'command:a*' --on-machine shop").ok()
	h.writeBy(asAnn + " call add $n --on-machine shop")
	h.run("%s call cancel 1 --on-machine shop", asAnn).exits(exit.Failed, `forbidden`)
	h.run("raft-client user quota ann --requests 1000 --bytes 4MiB --connections 16").ok()
	h.run("raft-client user list").is(`(?m)^ann +no +1 +1000 +4MiB +16 .*write`)
	h.run("raft-client role revoke ann write --on 'command:a*' --on-machine shop").ok()
	h.run("%s call add 0 --on-machine shop", asAnn).exits(exit.Failed, `forbidden`)

	h.run("raft-client user password ann --password battery-staple").ok()
	h.run("RAFT_TOKEN= RAFT_USER=ann RAFT_PASSWORD=battery-staple raft-client get greeting").
		is(`^hello`)
	id := h.run("raft-client token list").find(`(?m)^(\S+) +ann `)
	h.run("raft-client token revoke %s", id).ok()
	for _, each := range s.hosts {
		s.desk.run(`%s -H "Authorization: Bearer $(cat %s/ann.token)" `+
			"https://db.example.org:8101/v1/machines/shop/queries/funds", each.curl(8101), h.home).
			exits(curlRefused, `unauthenticated`)
	}
	h.run("raft-client user remove ann").ok()
	h.run("raft-client log audit").is(`(?m)root .*ann`)

	h.run("raft-client access disable").exits(exit.Failed, `--insecure`)
	s.restartAll(same("--insecure"))
	h.run("raft-client access disable").ok()
	h.writeBy("RAFT_TOKEN= raft-client call add $n --on-machine shop")
	h.run("raft-client access enable").ok()
	h.run("RAFT_TOKEN= raft-client call add 0 --on-machine shop").exits(exit.Failed, `unauthenticated`)
}

// lostPasswordJob runs the command that access recover prints, on a host that is not the first.
func lostPasswordJob(s *site) {
	h := s.voter
	line := h.run("RAFT_TOKEN= raft-client access recover %s", h.data()).
		find(`tidelock user password .*`)
	line = strings.NewReplacer(" NAME ", " root ", "ADDRESS_OF_THIS_NODE", h.name+":8101").
		Replace(line)
	h.run("RAFT_TOKEN= %s --password battery-staple", line).is(`^OK`)
	h.run("rm -f %s/recovery-token", h.data()).ok()
	h.run("RAFT_TOKEN= RAFT_USER=root RAFT_PASSWORD=battery-staple raft-client log audit").
		is(`@recovery`)
}

// endUsersJob lets a token of an issuer reach the machine of its claim, through every host.
func endUsersJob(s *site) {
	public, private, _ := ed25519.GenerateKey(nil) // never fails
	url := s.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		keys := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: public, Algorithm: "EdDSA"}}}
		_ = json.NewEncoder(w).Encode(keys) // the node asks again
	}))
	s.configure("[issuer.app]", "url = "+url, "keys_url = "+url+"/keys", "audience = shop",
		"ca_file = /etc/tidelock/ca.pem")
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: private}, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(map[string]any{
		"iss": url, "aud": "shop", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix(), "tenant": 7,
	}).Serialize()
	if err != nil {
		s.t.Fatal(err)
	}
	s.desk.run("raft-client machine create tenant-7 --like shop").ok()
	s.desk.run("raft-client user add app --no-password").ok()
	s.desk.run("raft-client role grant app write --on 'command:*' --on 'query:*' " +
		"--on-machine 'tenant-{tenant}'").ok()
	for _, h := range s.hosts {
		ask := fmt.Sprintf("%s -H 'Authorization: Bearer %s' https://db.example.org:8101/v1/machines",
			h.curl(8101), token)
		s.desk.run("%s/tenant-7/queries/user", ask).is(`"value":"app:ann"`)
		s.desk.run("%s/shop/queries/user", ask).exits(curlRefused, `forbidden`)
	}
}

// install copies files from the desk's directory of certificates to all hosts, and has the nodes
// read them.
func (s *site) install(files string) {
	s.t.Helper()
	for _, h := range s.hosts {
		h.run(`cp "$DESK"/certs/%s /etc/tidelock`, files).ok()
		h.node.Signal(s.t, syscall.SIGHUP)
	}
}

// wantCertificate checks that all nodes present the certificate that is at the desk.
func (s *site) wantCertificate() {
	s.t.Helper()
	files := tlsFiles(s.certs(), "node")
	want, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, h := range s.hosts {
		conn, err := tls.Dial("tcp", h.ip+":8101", s.dialer(clusterName).Config())
		if err != nil {
			s.t.Fatalf("%s: %v", h.name, err)
		}
		if !conn.ConnectionState().PeerCertificates[0].Equal(want.Leaf) {
			s.t.Errorf("%s presents the former certificate", h.name)
		}
		_ = conn.Close()
	}
}

const makeCertificate = "tidelock certs node --shared --hosts 'db.example.org,*.db.example.org'"

// renewalJob renews a certificate that is about to end, and then changes the authority.
func renewalJob(s *site) {
	s.desk.run("%s --days 5", makeCertificate).ok()
	backdate(s.t, s.certs(), "node")
	s.install("node.pem")
	s.entrance.awaitFinding("certificate_ends")
	s.desk.run("rm certs/node.key && %s", makeCertificate).ok()
	s.install("node.*")
	s.wantCertificate()
	s.awaitNoFinding()

	s.desk.run("tidelock certs init --dir next && %s --dir next", makeCertificate).ok()
	s.desk.run("cat next/ca.pem certs/ca.pem >both && mv both certs/ca.pem").ok()
	s.install("ca.pem")
	s.desk.run("cp next/node.* certs").ok()
	s.install("node.*")
	s.desk.run("cp next/ca.pem certs").ok()
	s.install("ca.pem")
	s.wantCertificate()
	s.founder.restart() // open connections would hide a mistake
	s.awaitNoFinding()
}

// peerTLSJob turns TLS between the nodes off, and on again.
func peerTLSJob(s *site) {
	const optional = "--insecure --transport.tls.mode optional"
	s.restartAll(same(optional))
	for _, h := range s.hosts {
		h.run(`cp %s with.ini && sed -i '/^\[transport.tls]/,/^$/d' %[1]s`, configFile).ok()
	}
	s.restartAll(same("--insecure --transport.tls.mode off"))
	for _, h := range s.hosts {
		h.run("cp with.ini %s", configFile).ok()
	}
	s.restartAll(same(optional))
	s.restartAll(same(""))
	s.awaitNoFinding()
}

// mutualTLSJob has the nodes demand client certificates, also of a gateway and of each other.
func mutualTLSJob(s *site) {
	s.desk.run("tidelock certs client root ann gateway").ok()
	s.install("client-gateway.*")
	s.desk.run("raft-client context add prod --force --tls.cert certs/client-root.pem " +
		"--tls.key certs/client-root.key").ok()
	s.certificate = "client-root"
	s.curlFlags = "--cert certs/client-root.pem --key certs/client-root.key"
	s.stopWriting()
	s.startWriting()
	s.addWallet()
	s.restartAll(same("--api.tls.mode mutual"))

	s.desk.run("raft-client user add ann --no-password").ok()
	s.desk.run("raft-client role grant ann write --on-machine shop").ok()
	s.desk.run("raft-client user add gateway --role gateway --no-password").ok()
	const asAnn = "--cert certs/client-ann.pem --key certs/client-ann.key"
	for _, h := range s.hosts {
		ask := h.curl(8101) + " https://db.example.org:8101/v1/machines/shop/queries/user"
		s.desk.run("%s %s", ask, asAnn).is(`"value":"ann"`)
		s.desk.run("%s || echo refused", ask).is(`^refused`)
	}
	s.startGateway(s.founder, "--api.tls.ca /etc/tidelock/ca.pem --tls.ca /etc/tidelock/ca.pem "+
		"--tls.cert /etc/tidelock/client-gateway.pem --tls.key /etc/tidelock/client-gateway.key")
	s.desk.run("curl -sS --cacert certs/ca.pem %s %s/queries/user", asAnn, shopAtGateway).
		is(`"value":"ann"`)
	s.transfer("under-mutual-tls")
}

// removedReplicaJob runs the command by which cluster why saves the only replica of a machine from
// a node that was removed while it hung.
func removedReplicaJob(s *site) {
	h := s.entrance
	h.run("raft-client machine create notes --script kv --replicas 1").ok()
	h.run("raft-client machine set notes --nodes %d --replicas 1", s.spare.id).ok()
	h.run("raft-client put a kept --on-machine notes").ok()
	s.spare.node.Signal(s.t, syscall.SIGSTOP)
	h.await(`(?m)^OK`, "raft-client cluster remove %d --force", s.spare.id)
	s.spare.node.Signal(s.t, syscall.SIGCONT)
	s.forget(s.spare)
	h.awaitFinding("removed")
	s.spare.node.Stop(s.t)
	line := h.await(`tidelock log replay DIR [^\n;]*`, "raft-client cluster why || true")
	file := regexp.MustCompile(`save (\S+)`).FindStringSubmatch(line)[1]
	s.spare.run("%s", strings.Replace(line, "DIR", s.spare.data(), 1)).ok()
	s.spare.run("raft-client export kv --snapshot %s", file).is(`"kept"`)
	h.run("raft-client machine drop notes --confirm notes").ok()
}
