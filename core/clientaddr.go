package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// apiFollows is added to the encoded role of a member that has an API.
const apiFollows = 128

// apiLengthBytes is the maximum size of the encoded length of an API.
const apiLengthBytes = 2

// WithAPIs returns m with the client addresses that api returns. An address is left empty below
// LevelClientAddrs, and if it is too long: see invariant 8.
func (m Membership) WithAPIs(api func(Member) string) Membership {
	m.Members = slices.Clone(m.Members)
	for i := range m.Members {
		member := &m.Members[i]
		member.API = api(*member)
		if m.checkAPI(*member) != nil {
			member.API = ""
		}
	}
	return m
}

// checkAPI checks invariant 8 for a member.
func (m Membership) checkAPI(member Member) error {
	const limit = MaxAddrBytes - apiLengthBytes
	switch n := len(member.Addr) + len(member.API); {
	case member.API == "":
	case m.Level < LevelClientAddrs:
		return fmt.Errorf("%w: node %d has a client address at feature level %d", ErrMembership,
			member.ID, m.FeatureLevel())
	case n > limit:
		return fmt.Errorf("%w: the addresses of node %d total %d bytes, limit %d",
			ErrMembership, member.ID, n, limit)
	}
	return nil
}

// appendAPI appends a member's client address, if it has one.
func appendAPI(dst []byte, api string) []byte {
	if api == "" {
		return dst
	}
	return append(binary.AppendUvarint(dst, uint64(len(api))), api...)
}

func decodeAPI(src []byte) (string, []byte, error) {
	length, src, err := uvarint(src, MaxAddrBytes)
	switch {
	case err != nil:
		return "", nil, fmt.Errorf("client address length: %w", err)
	case length == 0:
		return "", nil, errors.New("client address is flagged but missing")
	case uint64(len(src)) < length:
		return "", nil, errors.New("cut short inside client address")
	}
	return string(src[:length]), src[length:], nil
}
