package clients

import (
	"net"

	"github.com/tidelock-raft/tidelock/transport/secure"
)

// WarnIfExposed logs one warning if other hosts can connect without a certificate. It is for
// servers whose cluster has no access control.
func (s *Server) WarnIfExposed() {
	if s.config.TLS != nil && s.config.TLS.Mode() == secure.Mutual {
		return
	}
	for _, p := range s.ports {
		if a, ok := p.Addr().(*net.TCPAddr); ok && !a.IP.IsLoopback() {
			s.config.Env.Log.Warn("no access control: anyone who reaches this address can read, write "+
				"and change the cluster; run tidelock access enable, or silence this with --insecure",
				"clients", a.String())
			return
		}
	}
}
