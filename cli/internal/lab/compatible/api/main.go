// Api compares the Go API that a release has promised with that of the working directory. Start it
// with .ci/api, which provides the source of the release.
//
// The promise is computed from that source. It covers:
//
//   - the import paths that the release lists in its manual, and those of its standard plugins;
//   - the names that its manual, its examples and the Examples of the listed packages use;
//   - all names of transport/tidelock;
//   - the types that those names lead to, with their exported fields and methods.
//
// A type of a listed package must keep its name there, if only as an alias. Any other type that is
// only reached may move, and is compared by its name and structure. A difference fails the run,
// unless package allowed accepts it.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compatible/allowed"
)

const allowedFile = ".ci/api-allowed"

func main() {
	release := flag.String("release", "", "the `directory` with the source of the release")
	verbose := flag.Bool("v", false, "list the promised names")
	flag.Parse()
	if err := run(os.Stdout, *release, ".", *verbose); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func run(w io.Writer, release, checkout string, verbose bool) error {
	list, err := allowed.Read(checkout, allowedFile, release)
	if err != nil {
		return err
	}
	p, err := promiseOf(release)
	if err != nil {
		return fmt.Errorf("read the release: %w", err)
	}
	present, err := load(checkout, p.paths)
	if err != nil {
		return err
	}
	if verbose {
		for _, object := range p.objects {
			fmt.Fprintln(w, nameOf(object))
		}
	}
	differences := compare(p, present)
	fmt.Fprintf(w, "%d packages and %d names are promised; %d differences, %d allowed in %s\n",
		len(p.paths), len(p.objects), len(differences), len(list), allowedFile)
	return list.Check(differences)
}
