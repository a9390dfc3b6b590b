package tcp

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/link"
)

const (
	magic       = "tidelock"
	helloBytes  = 48
	answerBytes = 40
)

// Flags of a hello and of an answer.
const (
	flagIdentity = 1 << iota
	flagAsk
)

// flags returns the flags of a hello.
func flags(h link.Hello) (f byte) {
	if h.Identity != (core.PeerIdentity{}) {
		f = flagIdentity
	}
	if h.Ask {
		f |= flagAsk
	}
	return f
}

// errMagic is returned for a peer that does not begin with magic. The connection is closed without
// an answer.
var errMagic = errors.New("tcp: peer does not speak the tidelock protocol")

// writeHello writes a hello in the format of the package comment.
func writeHello(w io.Writer, h link.Hello) error {
	buf := make([]byte, 0, helloBytes)
	buf = binary.BigEndian.AppendUint16(append(buf, magic...), h.Version)
	buf = append(buf, flags(h), 0, 0, 0, 0, 0)
	for _, v := range []uint64{uint64(h.Cluster), uint64(h.From), uint64(h.To), h.Incarnation} {
		buf = binary.BigEndian.AppendUint64(buf, v)
	}
	_, err := w.Write(buf)
	return err
}

// readHello reads a hello without its identity, and reports whether the identity follows.
func readHello(r io.Reader) (h link.Hello, identity bool, err error) {
	buf := make([]byte, helloBytes)
	if err := readMagic(r, buf); err != nil {
		return h, false, err
	}
	number := func(at int) uint64 { return binary.BigEndian.Uint64(buf[at:]) }
	return link.Hello{
		Version: binary.BigEndian.Uint16(buf[8:]), Cluster: core.ClusterID(number(16)),
		From: core.NodeID(number(24)), To: core.NodeID(number(32)), Incarnation: number(40),
		Ask: buf[10]&flagAsk != 0,
	}, buf[10]&flagIdentity != 0, nil
}

// writeAnswer writes an answer in the format of the package comment. identity requests the identity
// of the dialler.
func writeAnswer(w io.Writer, a link.Answer, identity bool) error {
	buf := make([]byte, 0, answerBytes)
	buf = binary.BigEndian.AppendUint16(append(buf, magic...), a.Version)
	buf = binary.BigEndian.AppendUint16(buf, uint16(a.Status))
	wants := byte(0)
	if identity {
		wants = flagIdentity
	}
	buf = append(buf, wants, 0, 0, 0)
	for _, v := range []uint64{uint64(a.Cluster), uint64(a.Node), a.Incarnation} {
		buf = binary.BigEndian.AppendUint64(buf, v)
	}
	_, err := w.Write(buf)
	return err
}

// readAnswer reads an answer, and reports whether the other side requests this one's identity.
func readAnswer(r io.Reader) (a link.Answer, identity bool, err error) {
	buf := make([]byte, answerBytes)
	if err := readMagic(r, buf); err != nil {
		return a, false, err
	}
	number := func(at int) uint64 { return binary.BigEndian.Uint64(buf[at:]) }
	return link.Answer{
		Version: binary.BigEndian.Uint16(buf[8:]), Status: link.Status(binary.BigEndian.Uint16(buf[10:])),
		Cluster: core.ClusterID(number(16)), Node: core.NodeID(number(24)), Incarnation: number(32),
	}, buf[12]&flagIdentity != 0, nil
}

// readMagic fills buf. If the magic is wrong, it returns an error that wraps errMagic without
// waiting for the rest.
func readMagic(r io.Reader, buf []byte) error {
	if _, err := io.ReadFull(r, buf[:len(magic)]); err != nil {
		return err
	}
	switch begin := string(buf[:len(magic)]); {
	case begin == "PRI * HT", begin == "GET /raf":
		return errTransport
	case isHTTP(begin):
		return errHTTP
	case strings.HasPrefix(begin, tlsHandshake):
		return errTLS
	case begin != magic:
		return errMagic
	}
	_, err := io.ReadFull(r, buf[len(magic):])
	return err
}
