package system

import (
	"encoding/binary"
	"strings"
)

// The requests with logic are those of a bank. This file has them in Go, machine.lua in Lua.
//
// A transfer checks a balance, moves 1 to another account, and emits an event. It is passed to
// PutAll as a Batch that begins with a zero, which no length of a key is:
//
//	0 (1) | length of account (1) | account | other account
//
// A total adds up the balances of accounts. It is passed to Get as their names, each after a comma.

const (
	// opening is the balance of an account without transfers.
	opening = 1_000_000
	// keptEvents is the number of events in the history, as in Tidelock.
	keptEvents = 4096
	// accountPrefix distinguishes accounts from other keys.
	accountPrefix = "$"
)

// Transfer returns the command that moves 1 between two accounts.
func Transfer(from, to string) Batch {
	dst := make(Batch, 0, 2+len(from)+len(to))
	return append(append(append(dst, 0, byte(len(from))), from...), to...)
}

// Transfers returns the accounts of a transfer; ok is false for other commands.
func (b Batch) Transfers() (from, to []byte, ok bool) {
	if len(b) < 2 || b[0] != 0 || len(b) < 2+int(b[1]) {
		return nil, nil, false
	}
	end := 2 + int(b[1])
	return b[2:end], b[end:], true
}

// Total returns the query for the sum of the balances of accounts.
func Total(accounts ...string) string { return "," + strings.Join(accounts, ",") }

// totals returns the accounts of a total, with commas between them; ok is false for a key.
func totals(query string) (accounts string, ok bool) { return strings.CutPrefix(query, ",") }

// balance returns the balance of an account. The caller holds the lock.
func balance[K string | []byte](s *KV, account K) uint64 {
	key := append(append(make([]byte, 0, 32), accountPrefix...), account...)
	shard := &s.shards[place(key)]
	if number, ok := shard.numbers[string(key)]; ok {
		return binary.LittleEndian.Uint64(shard.values[number])
	}
	return opening
}

func (s *KV) setBalance(account []byte, n uint64) {
	key := append(append(make([]byte, 0, 32), accountPrefix...), account...)
	s.shards[place(key)].put(key, binary.LittleEndian.AppendUint64(nil, n))
}

// transfer executes a transfer. The caller holds the lock.
func (s *KV) transfer(from, to []byte) error {
	have := balance(s, from)
	if have < 1 {
		return errFunds
	}
	s.setBalance(from, have-1)
	s.setBalance(to, balance(s, to)+1)
	s.events[s.emitted%keptEvents] = event{from, to, 1}
	s.emitted++
	return nil
}

// event is the event of a transfer.
type event struct {
	from, to []byte
	amount   uint64
}

// total answers a total. The caller holds the lock.
func (s *KV) total(accounts string) []byte {
	sum := uint64(0)
	for account := range strings.SplitSeq(accounts, ",") {
		sum += balance(s, account)
	}
	return binary.LittleEndian.AppendUint64(nil, sum)
}
