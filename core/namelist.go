package core

import (
	"encoding/json"
	"strings"
)

// NameList is a list of names, joined by commas. In JSON it is an array. Unlike a slice, it keeps a
// struct comparable.
type NameList string

// Names returns the elements of the list.
func (l NameList) Names() []string {
	return strings.FieldsFunc(string(l), func(r rune) bool { return r == ',' })
}

// MarshalJSON implements json.Marshaler.
func (l NameList) MarshalJSON() ([]byte, error) { return json.Marshal(l.Names()) }

// UnmarshalJSON implements json.Unmarshaler.
func (l *NameList) UnmarshalJSON(data []byte) error {
	var names []string
	err := json.Unmarshal(data, &names)
	*l = NameList(strings.Join(names, ","))
	return err
}
