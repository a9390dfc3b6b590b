package core

// As returns a Store or a Transport as its optional interface T. If the plugin is no T and has the
// method Unwrap() Store or Unwrap() Transport, As continues with the plugin that it wraps, as
// errors.As does. So a wrapper keeps the abilities of what it wraps, and its own methods win.
//
// Call only the methods that T adds: Write or Send of the result would bypass the wrappers. So
// would the bodies of snapshots, and therefore only the outermost store can be a SnapshotStore.
func As[T any](plugin any) (T, bool) {
	found, ok := plugin.(T)
	if ok {
		return found, true
	}
	switch any(&found).(type) {
	case *SnapshotStore, *Snapshots:
		return found, false
	}
	switch outer := plugin.(type) {
	case interface{ Unwrap() Store }:
		return As[T](outer.Unwrap())
	case interface{ Unwrap() Transport }:
		return As[T](outer.Unwrap())
	}
	return found, false
}
