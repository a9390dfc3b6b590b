package libraries

import (
	"encoding/hex"
	"strings"
	"testing"
)

// readVectors returns the rows of a file, which must have count, with the columns 1 to n decoded.
func readVectors(t *testing.T, name string, count, n int) [][]string {
	rows := readRows(t, name)
	if len(rows) != count {
		t.Fatalf("%s: got %d vectors, want %d", name, len(rows), count)
	}
	for _, row := range rows {
		for i := 1; i <= n; i++ {
			data, err := hex.DecodeString(strings.TrimPrefix(row[i], "-"))
			if err != nil {
				t.Fatal(err)
			}
			row[i] = string(data)
		}
	}
	return rows
}

func TestHashesMatchFIPS180(t *testing.T) {
	for i, row := range readVectors(t, "fips180.txt", 194, 2) {
		if got := call[string](t, "crypto."+row[0], row[1]); got != row[2] {
			t.Errorf("vector %d: got %x, want %x", i+1, got, row[2])
		}
	}
	million := strings.Repeat("a", 1e6)
	for name, want := range map[string]string{
		"crypto.sha256": "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0",
		"crypto.sha512": "e718483d0ce769644e2e42c7bc15b4638e1f98b13b2044285632a803afa973eb" +
			"de0ff244877ea60a4cb0432ce577c31beb009c5c2c49aa2e4eadb217ad8cc09b",
	} {
		if got := hex.EncodeToString([]byte(call[string](t, name, million))); got != want {
			t.Errorf("%s of a million a: got %s, want %s", name, got, want)
		}
	}
}

func TestHMACMatchesPublishedVectors(t *testing.T) {
	for name, count := range map[string]int{
		"rfc2202.txt": 7, "rfc4231.txt": 14, "wycheproof-hmac.txt": 518,
	} {
		for i, row := range readVectors(t, name, count, 3) {
			tag := call[string](t, "crypto.hmac", row[0], row[1], row[2])
			if call[bool](t, "crypto.equal", tag[:len(row[3])], row[3]) != (row[4] == "valid") {
				t.Errorf("%s, vector %d: got %x, and %x is %s", name, i+1, tag, row[3], row[4])
			}
		}
	}
}

func TestVerifyMatchesPublishedVectors(t *testing.T) {
	for name, count := range map[string]int{
		"rfc8032.txt": 5, "wycheproof-ed25519.txt": 151, "wycheproof-p256.txt": 262,
	} {
		for i, row := range readVectors(t, name, count, 3) {
			got := call[bool](t, "crypto.verify", row[0], row[1], row[2], row[3])
			if got != (row[4] == "valid") {
				t.Errorf("%s, vector %d: got %t, but it is %s", name, i+1, got, row[4])
			}
		}
	}
}

func TestMalformedKeysVerifyNothing(t *testing.T) {
	for _, row := range [][]string{
		readVectors(t, "rfc8032.txt", 5, 3)[0], readVectors(t, "wycheproof-p256.txt", 262, 3)[0],
	} {
		key := row[1]
		check(t, want("true", "crypto.verify", row[0], key, row[2], row[3]))
		for _, bad := range []string{
			"", key[1:], key + "\x00", "\x02" + key[1:32] + "\x01", "\x06" + key[1:],
			key[:len(key)-1] + "\x00", strings.Repeat("\x00", len(key)),
			"\x04" + strings.Repeat("\xff", len(key)-1),
		} {
			check(t, want("false", "crypto.verify", row[0], bad, row[2], row[3]))
		}
	}
}

func TestEqualComparesLengths(t *testing.T) {
	check(t, want("true", "crypto.equal", "", ""), want("false", "crypto.equal", "a", "a\x00"))
}
