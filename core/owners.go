package core

// TokenOwners is a Guard that remembers whose tokens it has verified. The tokens of one end user
// then have one share of the connections and of a Budget.
type TokenOwners interface {
	// OwnerOf returns a name that is equal for the verified tokens of one end user. It returns an
	// empty string for a token that is not known to be genuine. The name grants nothing: the token
	// may have expired. OwnerOf does not block, and may be called from several goroutines.
	OwnerOf(token string) string
}

// holding is what the clients with the same credentials hold of a Budget.
type holding struct {
	bytes int64
	owner string // in whose total the bytes count; empty: not known
}

// ShareBy makes the tokens of one end user count together, if g implements TokenOwners.
func (b *Budget) ShareBy(g Guard) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.owners, _ = g.(TokenOwners)
}

// charge counts n more bytes for a user, or fewer, and returns what the user holds then.
func (b *Budget) charge(user *Credentials, n int) int64 {
	key := user.Key()
	b.mu.Lock()
	defer b.mu.Unlock()
	h, more := b.held[key], int64(n)
	if h.bytes += more; h.owner == "" && h.bytes > 0 && key.Token != "" && b.owners != nil {
		h.owner, more = b.owners.OwnerOf(key.Token), h.bytes
	}
	if h.bytes == 0 {
		delete(b.held, key)
	} else {
		b.held[key] = h
	}
	if h.owner == "" {
		return h.bytes
	}
	own := b.owned[h.owner] + more
	if own == 0 {
		delete(b.owned, h.owner)
	} else {
		b.owned[h.owner] = own
	}
	return own
}
