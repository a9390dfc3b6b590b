package core

// As returns a plugin as its optional interface T. If the plugin is no T and has a method Unwrap
// that returns a Store, a Transport or a StateMachine, As continues with that, as errors.As does.
// So a wrapper keeps the abilities of what it wraps, and its own methods win.
//
// No data may bypass a wrapper, which may transform it:
//   - Call only the methods that T adds, and not Write, Send or Apply of the result.
//   - Only the outermost store can be a SnapshotStore.
//   - A wrapped machine is found only as a Digester, Itemizer, Describer, Placed or Timed, and for
//     SetLevel and IsDigestCostly. Most other methods get commands or queries.
func As[T any](plugin any) (T, bool) {
	found, ok := plugin.(T)
	if ok {
		return found, true
	}
	switch any(&found).(type) {
	case *SnapshotStore, *Snapshots:
		return found, false
	case *Digester, *Itemizer, *Describer, *Placed, *Timed,
		*interface{ SetLevel(FeatureLevel) }, *interface{ IsDigestCostly() bool }:
		if outer, ok := plugin.(interface{ Unwrap() StateMachine }); ok {
			return As[T](outer.Unwrap())
		}
	}
	switch outer := plugin.(type) {
	case interface{ Unwrap() Store }:
		return As[T](outer.Unwrap())
	case interface{ Unwrap() Transport }:
		return As[T](outer.Unwrap())
	}
	return found, false
}
