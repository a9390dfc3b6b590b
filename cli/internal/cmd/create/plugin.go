package create

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
)

const module = "github.com/tidelock-raft/tidelock"

// nodeFlags has the kinds of plugin with a template, and the flags with which a node uses each.
var nodeFlags = map[plugins.Kind]string{
	plugins.Store: "--store NAME", plugins.Transport: "--transport NAME",
	plugins.Machine: "--machine NAME", plugins.Library: "--script NAME.lua",
}

var validPluginName = quote.Pattern(`^[a-z][a-z0-9-]{0,62}[a-z0-9]$`)

// runPlugin writes a module with a plugin, its conformance test, and a main function.
func runPlugin(o Options) error {
	flags, ok := nodeFlags[o.Plugin]
	if !ok {
		return exit.Usagef("--plugin must be store, transport, library or machine, got %q", o.Plugin)
	}
	name, err := pluginName(o.Dir, o.Plugin)
	if err != nil {
		return err
	}
	files, err := moduleFiles(name, o.Clone)
	if err != nil {
		return err
	}
	kind := string(o.Plugin)
	names := []string{"main.go.tmpl", kind + ".go.tmpl", kind + "_test.go.tmpl"}
	if o.Plugin == plugins.Library {
		names = append(names, "NAME.lua")
	}
	fill := strings.NewReplacer("NAME", name, ".tmpl", "")
	sources, err := render(fill, "plugin", names...)
	if err != nil {
		return err
	}
	if files, err = placeIn(o.Dir, append(files, sources...)); err != nil {
		return err
	}
	if err := o.write(files); err != nil {
		return err
	}
	fmt.Fprintf(o.Out, "next: cd %s && go build && ./%s node --id 1 %s\n",
		quote.Path(o.Dir), name, fill.Replace(flags))
	return nil
}

// pluginName returns the name of the directory, if a new plugin can have it.
func pluginName(dir string, kind plugins.Kind) (string, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	name := filepath.Base(absolute)
	if !validPluginName().MatchString(name) {
		return "", exit.Usagef("%q cannot name a plugin: use 2 to 64 of a-z, 0-9 and -, with a letter "+
			"at the beginning and no - at the end", name)
	}
	if slices.ContainsFunc(plugins.List(kind), func(p plugins.Plugin) bool { return p.Name == name }) {
		return "", exit.Usagef("the %s %s exists; choose another name", kind, name)
	}
	return name, nil
}

// moduleFiles returns go.mod and go.sum of a module that uses a clone. They have all requirements
// of the clone, so that the module builds without go mod tidy, and with the same versions.
func moduleFiles(name, clone string) ([]file, error) {
	if clone == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, exit.Usagef("%v; name your clone of Tidelock with --clone", err)
		}
		clone = filepath.Join(home, "tidelock")
	}
	clone, err := filepath.Abs(clone)
	if err != nil {
		return nil, err
	}
	mod, err := os.ReadFile(filepath.Join(clone, "go.mod"))
	if err != nil {
		return nil, exit.Usagef("%v; name your clone of Tidelock with --clone", err)
	}
	first, requirements, _ := strings.Cut(string(mod), "\n")
	if strings.TrimSpace(first) != "module "+module {
		return nil, exit.Usagef("%s has another module; name your clone of Tidelock with --clone", clone)
	}
	sums, err := os.ReadFile(filepath.Join(clone, "go.sum"))
	text := fmt.Sprintf("module example.org/%s\n%s\nrequire %s v0.0.0\n\nreplace %[3]s => %q\n",
		name, requirements, module, clone)
	return []file{{"go.mod", text}, {"go.sum", string(sums)}}, err
}
