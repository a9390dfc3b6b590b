package installed

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"
)

// SealBytes is what Sealer.Seal adds to a text.
const SealBytes = nonceBytes + 16

const nonceBytes = 12

// Sealer encrypts and authenticates texts with keys of its own, which it draws on first use. Equal
// texts give equal results. It is safe for concurrent use.
type Sealer struct {
	once     sync.Once
	aead     cipher.AEAD
	nonceKey [32]byte
	signKey  [32]byte
}

func (s *Sealer) drawKeys() {
	var key [16]byte
	_, _ = rand.Read(key[:]) // none of these can fail
	_, _ = rand.Read(s.nonceKey[:])
	_, _ = rand.Read(s.signKey[:])
	block, _ := aes.NewCipher(key[:])
	s.aead, _ = cipher.NewGCM(block)
}

// Seal appends a text in SealBytes more than it has.
func (s *Sealer) Seal(dst, text []byte) []byte {
	s.once.Do(s.drawKeys)
	nonce := sign(s.nonceKey[:], text)[:nonceBytes]
	return s.aead.Seal(append(dst, nonce...), nonce, text, nil)
}

// Sign returns the HMAC-SHA256 of a text.
func (s *Sealer) Sign(text []byte) []byte {
	s.once.Do(s.drawKeys)
	return sign(s.signKey[:], text)
}

func sign(key, text []byte) []byte {
	mac := hmac.New(sha256.New, key)
	_, _ = mac.Write(text) // never fails
	return mac.Sum(nil)
}

// Open appends the text of a result of Seal, and reports whether it is one.
func (s *Sealer) Open(dst, sealed []byte) ([]byte, bool) {
	if len(sealed) < SealBytes {
		return nil, false
	}
	s.once.Do(s.drawKeys)
	text, err := s.aead.Open(dst, sealed[:nonceBytes], sealed[nonceBytes:], nil)
	return text, err == nil
}
