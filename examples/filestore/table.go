package filestore

import (
	"bytes"
	"slices"
)

// change sets a key to a value. If it has an End, it deletes the keys from Key to End instead.
type change struct{ Key, Value, End []byte }

// commit is a keyed.Batch, and the content of a file.
type commit struct {
	IsBase  bool // the changes apply to an empty table, so no older file is needed
	Changes []change
}

func (c *commit) Put(key, value []byte) error {
	c.Changes = append(c.Changes, change{Key: bytes.Clone(key), Value: bytes.Clone(value)})
	return nil
}

func (c *commit) DeleteRange(lo, hi []byte) error {
	c.Changes = append(c.Changes, change{Key: lo, End: hi})
	return nil
}

// table is a keyed.View: the live keys in order, with their values.
type table []change

func (t table) Get(key []byte) ([]byte, error) {
	if i, ok := t.find(key); ok {
		return t[i].Value, nil
	}
	return nil, nil
}

func (t table) Scan(lo, hi []byte, do func(key, value []byte) (bool, error)) error {
	for i, _ := t.find(lo); i < len(t) && (hi == nil || bytes.Compare(t[i].Key, hi) < 0); i++ {
		if more, err := do(t[i].Key, t[i].Value); !more || err != nil {
			return err
		}
	}
	return nil
}

// apply changes the table in place, and returns it.
func (t table) apply(c commit) table {
	for _, next := range c.Changes {
		switch i, ok := t.find(next.Key); {
		case next.End != nil:
			end, _ := t.find(next.End)
			t = slices.Delete(t, i, max(i, end))
		case ok:
			t[i] = next
		default:
			t = slices.Insert(t, i, next)
		}
	}
	return t
}

// find returns the position at which a key is or belongs, and whether it is there.
func (t table) find(key []byte) (int, bool) {
	return slices.BinarySearchFunc(t, key, func(c change, key []byte) int {
		return bytes.Compare(c.Key, key)
	})
}
