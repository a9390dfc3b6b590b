package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// parsePeers parses a list of ids, 2,3, or of ids with addresses, 2=host:9002,3=host:9003, and such
// a list of the addresses that peers have for clients. server.Config.Complete checks the addresses.
// A joining node names only some members, so apis may then have others, which are not needed.
func parsePeers(list, apis string, joins bool) ([]server.Peer, error) {
	flag := "peers"
	if joins {
		flag = "join"
	}
	var peers []server.Peer
	for _, part := range split(list) {
		id, address, err := parsePeer(flag, part)
		if err != nil {
			return nil, err
		}
		peers = append(peers, server.Peer{ID: id, Addr: address})
	}
	for _, part := range split(apis) {
		id, address, err := parsePeer("peer-apis", part)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(peers, func(p server.Peer) bool { return p.ID == id })
		switch {
		case i < 0 && joins:
			continue
		case i < 0:
			return nil, badFlag("peer-apis", ": node %d is not one of --peers", id)
		case address == "":
			return nil, badFlag("peer-apis", ": %q has no address, want id=host:port", part)
		}
		peers[i].API = address
	}
	return peers, nil
}

func split(list string) []string {
	if strings.TrimSpace(list) == "" {
		return nil
	}
	return strings.Split(list, ",")
}

func parsePeer(flag, part string) (core.NodeID, string, error) {
	text, address, found := strings.Cut(strings.TrimSpace(part), "=")
	id, err := args.Node(text)
	if err != nil {
		return 0, "", badFlag(flag, ": %w; write ID=HOST:PORT, such as %s", err, examplePeer(flag))
	}
	if found && address == "" {
		return 0, "", badFlag(flag, `: "" is not host:port`)
	}
	return id, address, nil
}

func examplePeer(flag string) string {
	port := defaults.BasePort
	if flag == "peer-apis" {
		port = defaults.APIPort
	}
	return fmt.Sprintf("2=%s:%d", defaults.Bind, port+2)
}
