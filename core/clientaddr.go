package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// apiFollows is added to the encoded role of a member that has an API.
const apiFollows = 128

// apiLengthBytes is the most that the encoded length of an API takes.
const apiLengthBytes = 2

// WithAPIs returns m with the addresses for clients that api returns. An address is left empty
// below FeatureLevel3, and if it is too long: see invariant 8.
func (m Membership) WithAPIs(api func(Member) string) Membership {
	m.Members = slices.Clone(m.Members)
	for i := range m.Members {
		member := &m.Members[i]
		if member.API = api(*member); m.checkAPI(*member) != nil {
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
	case m.Level < FeatureLevel3:
		return fmt.Errorf("%w: node %d has an address for clients at feature level %d", ErrMembership,
			member.ID, m.FeatureLevel())
	case n > limit:
		return fmt.Errorf("%w: the addresses of node %d have %d bytes together, limit %d",
			ErrMembership, member.ID, n, limit)
	}
	return nil
}

// appendAPI appends the address of a member for clients, if it has one.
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
		return "", nil, fmt.Errorf("length of the address for clients: %w", err)
	case length == 0:
		return "", nil, errors.New("no address for clients where one is announced")
	case uint64(len(src)) < length:
		return "", nil, errors.New("cut short inside the address for clients")
	}
	return string(src[:length]), src[length:], nil
}
