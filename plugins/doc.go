// Package plugins is the registry of transports, stores, machines, APIs and libraries, which a
// node opens by name.
//
// A plugin registers itself from the init of its package, in a file named plugin.go, and is built
// into a program by a blank import of that package:
//
//	type Config struct {
//		Birds  int           `help:"number of birds" default:"12"`
//		Window plugins.Bytes `help:"bytes in flight to one peer" default:"16MiB"`
//	}
//
//	func init() {
//		plugins.RegisterTransport("pigeon", func(e plugins.Env, c Config) (core.Transport, error) {
//			return Open(e.Node, c, e.Inbox)
//		})
//	}
//
// The fields of the struct are the options of the plugin; see Option. The package has no state but
// the registry: the caller of an Open function owns the result.
//
// Read next: package plugins/standard, the imports of the programs in this repository.
package plugins
