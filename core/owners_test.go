package core

import (
	"fmt"
	"testing"
)

// knownTokens is a guard that has verified some tokens.
type knownTokens struct {
	Guard
	owners map[string]string
}

func (k knownTokens) OwnerOf(token string) string { return k.owners[token] }

func TestTokensOfOneUserHaveOneShareOfTheBudget(t *testing.T) {
	const limit, size = 32 << 20, 256 << 10
	b, known := NewBudget(limit), knownTokens{owners: map[string]string{}}
	b.ShareBy(known)
	holds := make([]Hold, limit/size)
	for i := range holds {
		h, token := &holds[i], fmt.Sprint("bob ", i)
		h.Budget = b
		_ = h.ChargeTo(&Credentials{Token: token})
		h.Set(2 * holdStep) // before the token is verified
		known.owners[token] = "bob"
		_ = h.Take(size, size)
	}
	if b.Used() > limit/8*5 {
		t.Errorf("one user holds %d of %d bytes", b.Used(), limit)
	}
	other := Hold{Budget: b}
	_ = other.ChargeTo(&Credentials{Token: "bob, forged"})
	if err := other.Take(size, size); err != nil {
		t.Errorf("another token: %v", err)
	}
	other.Release()
	for i := range holds {
		holds[i].Release()
	}
	if b.Used() != 0 || len(b.held)+len(b.owned) > 0 {
		t.Errorf("left: %d bytes, %v, %v", b.Used(), b.held, b.owned)
	}
}
