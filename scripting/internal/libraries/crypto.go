package libraries

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/fips140"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/hex"
	"hash"
	"math/big"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The hashes of crypto.hmac and the kinds of crypto.verify. Each pair of tables has one order.
var (
	hashNames = []string{"sha1", "sha256", "sha512"}
	hashes    = []func() hash.Hash{sha1.New, sha256.New, sha512.New}

	verifierNames = []string{"ed25519", "p256"}
	verifiers     = []func(key, message, signature []byte) bool{verifyEd25519, verifyP256}
)

func crypto1() core.Library {
	price := linear(60, 4)
	return core.Library{
		Functions: map[string]core.LibraryFunction{
			"sha256": function(price, unrestricted(digest(sha256.New))),
			"sha512": function(price, unrestricted(digest(sha512.New))),
			"hmac":   function(price, unrestricted(cryptoHMAC)),
			"equal":  function(price, cryptoEqual),
			"verify": function(linear(5060, 4), unrestricted(cryptoVerify)),
		},
		Examples: append([]core.LibraryExample{
			example("sha256", "abc"),
			example("sha256", 1),
			example("sha512", "abc"),
			example("hmac", "sha1", "key", "abc"),
			example("hmac", "sha256", "", "abc"),
			example("hmac", "sha512", "key", ""),
			example("hmac", "md5", "key", "abc"),
			example("equal", "abc", "abc"),
			example("equal", "abc", "abd"),
		}, verifyExamples()...),
	}
}

// verifyExamples has test 2 of RFC 8032 and the signature of "sample" in RFC 6979, A.2.5. It also
// has keys of small order, on which implementations of Ed25519 differ.
func verifyExamples() []core.LibraryExample {
	raw := func(digits string) string {
		data, err := hex.DecodeString(digits)
		assert(err == nil, "examples are hexadecimal")
		return string(data)
	}
	edKey := raw("3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c")
	edSignature := raw("92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da" +
		"085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00")
	pKey := raw("0460fed4ba255a9d31c961eb74c6356d68c049b8923b61fa6ce669622e60f29fb6" +
		"7903fe1008b8bc99a41ae9e95628bc64f2f1b20c2d7e9f5177a3c294d4462299")
	pSignature := raw("efd48b2aacb6a8fd1140dd9cd45e81d69d2c877b56aaf991c34d0ea84eaf3716" +
		"f7cb1c942d657c41d436c7a1b6e29f65f3e900dbb9aff4064dc4ab2f843acda8")
	zero := string(make([]byte, 32))
	identity := "\x01" + zero[1:]
	unreduced := raw("eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f") // identity
	return []core.LibraryExample{
		example("verify", "ed25519", edKey, "r", edSignature),
		example("verify", "ed25519", edKey, "s", edSignature),
		example("verify", "ed25519", unreduced, "", identity+zero),
		example("verify", "ed25519", identity, "", unreduced+zero),
		example("verify", "ed25519", zero, "a", identity+zero),
		example("verify", "p256", pKey, "sample", pSignature),
		example("verify", "p256", pKey, "simple", pSignature),
		example("verify", "p256", edKey, "sample", ""),
	}
}

// unrestricted makes call independent of GODEBUG=fips140=only. With that setting, Go panics on
// SHA-1 and on short keys, so one replica would fail a command that the others run.
func unrestricted(call caller) caller {
	return func(dst []byte, a *arguments) (results []byte, err error) {
		fips140.WithoutEnforcement(func() { results, err = call(dst, a) })
		return results, err
	}
}

func digest(newHash func() hash.Hash) caller {
	return func(dst []byte, a *arguments) ([]byte, error) {
		message := a.text()
		if err := a.end(); err != nil {
			return nil, err
		}
		return appendSum(dst, newHash(), message), nil
	}
}

func cryptoHMAC(dst []byte, a *arguments) ([]byte, error) {
	i, key, message := a.asChoice(a.next(), "hash", hashNames), a.text(), a.text()
	if err := a.end(); err != nil {
		return nil, err
	}
	return appendSum(dst, hmac.New(hashes[i], key), message), nil
}

func appendSum(dst []byte, h hash.Hash, message []byte) []byte {
	h.Write(message)
	return value.AppendString(dst, h.Sum(nil))
}

func cryptoEqual(dst []byte, a *arguments) ([]byte, error) {
	x, y := a.text(), a.text()
	if err := a.end(); err != nil {
		return nil, err
	}
	return value.AppendBool(dst, subtle.ConstantTimeCompare(x, y) == 1), nil
}

func cryptoVerify(dst []byte, a *arguments) ([]byte, error) {
	i := a.asChoice(a.next(), "kind", verifierNames)
	key, message, signature := a.text(), a.text(), a.text()
	if err := a.end(); err != nil {
		return nil, err
	}
	return value.AppendBool(dst, verifiers[i](key, message, signature)), nil
}

func verifyEd25519(key, message, signature []byte) bool {
	return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, message, signature)
}

// verifyP256 checks ECDSA with SHA-256. The key is 04, x and y; the signature is r and s, as in
// IEEE P1363. Each of these numbers has 32 bytes.
func verifyP256(key, message, signature []byte) bool {
	const size = 32
	if len(key) != 1+2*size || len(signature) != 2*size {
		return false
	}
	public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), key)
	if err != nil {
		return false
	}
	sum := sha256.Sum256(message)
	r, s := new(big.Int).SetBytes(signature[:size]), new(big.Int).SetBytes(signature[size:])
	return ecdsa.Verify(public, sum[:], r, s)
}
