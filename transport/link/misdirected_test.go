package link

import "testing"

func TestClientsAreKnownByTheirFirstBytes(t *testing.T) {
	for begin, want := range map[string][2]bool{ // is a client, is known
		"": {}, "P": {}, "POST /raf": {}, "OPTIONS /raft": {},
		"GET / ": {true, true}, "POST /set": {true, true}, "OPTIONS /rafts": {true, true},
		"POST /raft/": {false, true}, "PRI * HTTP/2.0": {false, true}, "t": {false, true},
		"\x16\x03": {false, true},
	} {
		if isClient, isKnown := beginsClient(begin); [2]bool{isClient, isKnown} != want {
			t.Errorf("%q: got %v, %v, want %v", begin, isClient, isKnown, want)
		}
	}
}
