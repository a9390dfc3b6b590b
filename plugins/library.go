package plugins

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// The limits of the registration of a library.
const (
	maxLibraryName    = 64 // bytes of its name, and of that of a function
	maxLibraryVersion = 1<<31 - 1
)

// RegisterLibrary adds a version of a library, from 1 on, which scripts load with library(name,
// version); see RegisterTransport. A library has no options, as they could differ between nodes.
// The names of the built-in libraries are reserved: a node that registers one does not start.
func RegisterLibrary(name string, version int, l core.Library) {
	sharedRegistry.registerLibrary(name, version, l, caller())
}

func (r *Registry) registerLibrary(name string, version int, l core.Library, source string) {
	p := &Plugin{Kind: Library, Name: name, Version: version, source: source, library: l}
	p.check = func(options map[string]string) error { return decode(new(struct{}), options) }
	r.add(p, checkLibrary(name, version, l))
}

func checkLibrary(name string, version int, l core.Library) error {
	switch err := checkName(name); {
	case err != nil:
		return err
	case len(name) > maxLibraryName:
		return fmt.Errorf("a name may have at most %d bytes", maxLibraryName)
	case version < 1 || version > maxLibraryVersion:
		return fmt.Errorf("the version must be from 1 to %d, got %d", maxLibraryVersion, version)
	case len(l.Functions) == 0:
		return errors.New("it has no functions")
	}
	for _, name := range slices.Sorted(maps.Keys(l.Functions)) {
		isCall := func(e core.LibraryExample) bool { return e.Function == name }
		switch f := l.Functions[name]; {
		case !isIdentifier(name):
			return fmt.Errorf("the name of the function %q must be letters, digits and _, at most %d",
				name, maxLibraryName)
		case f.Price == nil || f.Call == nil:
			return fmt.Errorf("the function %s needs both Price and Call", name)
		case !slices.ContainsFunc(l.Examples, isCall):
			return fmt.Errorf("the function %s has no example", name)
		}
	}
	return nil
}

func isIdentifier(s string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_"
	return s != "" && len(s) <= maxLibraryName && strings.Contains(letters, s[:1]) &&
		strings.Trim(s, letters+"0123456789") == ""
}

// OpenLibrary returns a version of the library of that name, which the caller must not change.
// Errors: ErrRegistration, and one that matches ErrUnknown.
func OpenLibrary(name string, version int) (core.Library, error) {
	return sharedRegistry.openLibrary(name, version)
}

func (r *Registry) openLibrary(name string, version int) (core.Library, error) {
	if err := r.Check(); err != nil {
		return core.Library{}, err
	}
	unknown := &UnknownError{Kind: Library, Name: fmt.Sprintf("%s v%d", name, version)}
	for _, p := range r.List(Library) {
		if p.Name == name && p.Version == version {
			return p.library, nil
		}
		unknown.Known = append(unknown.Known, fmt.Sprintf("%s v%d", p.Name, p.Version))
	}
	return core.Library{}, unknown
}
