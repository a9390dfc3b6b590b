package value

// Field reads a map whose head, of n pairs, has been read, up to the value of a string key, and
// returns its first token. Without such a key it reads the whole map and returns nil.
func (r *Reader) Field(n int, name string) (Token, error) {
	for range n {
		key, isString := r.Text()
		if !isString {
			t, err := r.Next()
			if err != nil {
				return Token{}, err
			}
			key, isString = t.Bytes, t.Kind == String
		}
		if isString && string(key) == name {
			return r.Next()
		}
		if err := r.Skip(); err != nil {
			return Token{}, err
		}
	}
	return Token{}, nil
}

// Skip reads a complete value, with its elements.
func (r *Reader) Skip() error {
	for left := 1; left > 0; left-- {
		if _, ok := r.Text(); ok {
			continue
		}
		if _, ok := r.Number(); ok {
			continue
		}
		t, err := r.Next()
		if err != nil {
			return err
		}
		switch t.Kind {
		case Array:
			left += t.Len
		case Map:
			left += 2 * t.Len
		}
	}
	return nil
}
