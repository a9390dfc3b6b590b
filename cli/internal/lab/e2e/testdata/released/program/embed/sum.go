package main

import (
	"encoding/binary"
	"io"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
)

// Sum counts commands.
type Sum struct{ n uint64 }

func (s *Sum) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for range entries {
		s.n++
		dst = append(dst, core.Result{Value: strconv.AppendUint(nil, s.n, 10)})
	}
	return dst, nil
}
func (s *Sum) Query([]byte) core.Result { return core.Result{Value: strconv.AppendUint(nil, s.n, 10)} }

type frozen uint64

func (s *Sum) Snapshot() (core.Snapshot, error) { return frozen(s.n), nil }
func (f frozen) WriteTo(w io.Writer) (int64, error) {
	k, err := w.Write(binary.BigEndian.AppendUint64(nil, uint64(f)))
	return int64(k), err
}
func (frozen) Release()                  {}
func (s *Sum) Restore(r io.Reader) error { return binary.Read(r, binary.BigEndian, &s.n) }
func (s *Sum) Close() error              { return nil }
