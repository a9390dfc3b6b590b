package core

import "testing"

type storeWrapper struct{ Store }

func (w storeWrapper) Unwrap() Store { return w.Store }

type shortStore struct {
	storeWrapper
	Snapshots
	isShort bool
}

func (s shortStore) Short() bool { return s.isShort }

type transportWrapper struct{ Transport }

func (w transportWrapper) Unwrap() Transport { return w.Transport }

func TestAsFindsTheOutermostPluginWithAnAbility(t *testing.T) {
	inner := shortStore{isShort: true}
	for name, c := range map[string]struct {
		store           Store
		isRoom, isShort bool
	}{
		"two wrappers":   {storeWrapper{storeWrapper{inner}}, true, true},
		"own method":     {shortStore{storeWrapper: storeWrapper{inner}}, true, false},
		"without Unwrap": {struct{ Store }{inner}, false, false},
		"wraps nil":      {storeWrapper{}, false, false},
	} {
		if room, ok := As[RoomStore](c.store); ok != c.isRoom || ok && room.Short() != c.isShort {
			t.Errorf("%s: got %+v, %t", name, room, ok)
		}
	}
	if _, ok := As[Diagnoser](transportWrapper{struct{ Diagnoser }{}}); !ok {
		t.Error("a wrapped transport is no Diagnoser")
	}
}

func TestSnapshotsDoNotBypassAWrapper(t *testing.T) {
	_, own := As[SnapshotStore](shortStore{})
	_, store := As[SnapshotStore](storeWrapper{shortStore{}})
	_, bodies := As[Snapshots](storeWrapper{shortStore{}})
	if !own || store || bodies {
		t.Errorf("got %t, %t and %t, want only the first", own, store, bodies)
	}
}
