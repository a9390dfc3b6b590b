package lua

// IsConstant calls Frame.IsConstant.
//
// Deprecated: use the method.
func IsConstant(f *Frame, i int) bool { return f.IsConstant(i) }
