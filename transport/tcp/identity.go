package tcp

import (
	"encoding/binary"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/link"
)

// Lengths of the messages in the package comment.
const (
	identityBytes = 48
	verdictBytes  = 8 + identityBytes
)

func appendIdentity(dst []byte, is core.PeerIdentity) []byte {
	for _, v := range []uint64{uint64(is.History), uint64(is.After), uint64(is.Disk)} {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	dst = binary.BigEndian.AppendUint32(dst, is.Run)
	dst = binary.BigEndian.AppendUint32(dst, is.Before)
	dst = binary.BigEndian.AppendUint64(dst, uint64(is.HeardDisk))
	return binary.BigEndian.AppendUint64(dst, uint64(is.HeardRun)<<32|uint64(is.Machine))
}

func decodeIdentity(src []byte) core.PeerIdentity {
	number := func(at int) uint64 { return binary.BigEndian.Uint64(src[at:]) }
	short := func(at int) uint32 { return binary.BigEndian.Uint32(src[at:]) }
	return core.PeerIdentity{
		History: core.HistoryID(number(0)), After: core.HistoryID(number(8)),
		Disk: core.DiskID(number(16)), Run: short(24), Before: short(28),
		HeardDisk: core.DiskID(number(32)), HeardRun: short(40), Machine: core.MachineID(short(44)),
	}
}

// readIdentity reads the identity that exchange has written.
func readIdentity(r io.Reader) (core.PeerIdentity, error) {
	buf := make([]byte, identityBytes)
	if _, err := io.ReadFull(r, buf); err != nil {
		return core.PeerIdentity{}, err
	}
	return decodeIdentity(buf), nil
}

func writeVerdict(w io.Writer, a link.Answer) error {
	buf := binary.BigEndian.AppendUint16(make([]byte, 0, verdictBytes), uint16(a.Status))
	_, err := w.Write(appendIdentity(append(buf, make([]byte, 6)...), a.Identity))
	return err
}

// exchange sends this node's identity, and reads the verdict and the other side's identity into a.
func exchange(conn io.ReadWriter, is core.PeerIdentity, a *link.Answer) error {
	if _, err := conn.Write(appendIdentity(make([]byte, 0, identityBytes), is)); err != nil {
		return err
	}
	buf := make([]byte, verdictBytes)
	if _, err := io.ReadFull(conn, buf); err != nil {
		return err
	}
	a.Status = link.Status(binary.BigEndian.Uint16(buf))
	a.Identity = decodeIdentity(buf[8:])
	return nil
}
