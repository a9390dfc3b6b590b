// Package create is the command new, which writes the files of a new machine and of a program that
// calls it, or of a plugin.
package create

import (
	"embed"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/definitions"
)

// Options are the options of the command.
type Options struct {
	program.Streams
	Dir        string
	EditorOnly bool
	Plugin     plugins.Kind // empty: a script
	Clone      string       // of Tidelock, for a plugin; empty: ~/tidelock

	app *application // nil: only the script
}

// New returns the command.
func New(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "new", Usage: "create a script with tests, a whole application, or a plugin",
		ArgsUsage: "DIRECTORY",
		Description: "Creates a directory with a small machine of the same name, its tests, a README,\n" +
			"and definitions for editors that use the Lua language server. It overwrites no file\n" +
			"but these definitions. --python and --typescript add a typed client, a program, and a\n" +
			"test of the program.\n\n" +
			"--plugin writes a Go module instead: a working plugin with the name of the directory,\n" +
			"its conformance test, and a main function that adds it to tidelock.\n\n" +
			"  tidelock new shop\n" +
			"  tidelock new shop --python\n" +
			"  tidelock new cards --plugin store\n" +
			"  tidelock new . --editor-only   # for an existing script, or after an upgrade",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "python", DisableDefaultText: true, Usage: "add a program in Python"},
			&cli.BoolFlag{Name: "typescript", DisableDefaultText: true,
				Usage: "add a program in TypeScript"},
			&cli.BoolFlag{Name: "editor-only", DisableDefaultText: true,
				Usage: "write only the definitions and settings for editors"},
			&cli.StringFlag{Name: "plugin",
				Usage: "write a plugin of this `KIND`: store, transport, library or machine"},
			&cli.StringFlag{Name: "clone", DefaultText: "~/tidelock",
				Usage: "`DIRECTORY` of the clone of Tidelock that the plugin is built with"},
		},
		Action: func(c *cli.Context) error {
			if c.NArg() != 1 || c.Args().First() == "" {
				return exit.Usagef("new: want one directory, as in: tidelock new shop")
			}
			o := Options{Streams: s, Dir: c.Args().First(), EditorOnly: c.Bool("editor-only")}
			o.Plugin, o.Clone = plugins.Kind(c.String("plugin")), c.String("clone")
			isPlugin := c.IsSet("plugin")
			isMixed := isPlugin && o.EditorOnly
			for _, app := range applications {
				if c.Bool(app.language) {
					isMixed = isPlugin || o.EditorOnly || o.app != nil
					o.app = &app
				}
			}
			switch {
			case isMixed:
				return exit.Usagef("give only one of --python, --typescript, --editor-only and --plugin")
			case isPlugin:
				return runPlugin(o)
			case c.IsSet("clone"):
				return exit.Usagef("--clone needs --plugin")
			}
			return run(o)
		},
	}
}

// templates has the files of a machine that is called NAME, a directory for each application, and
// one for plugins.
//
//go:embed all:template
var templates embed.FS

var validName = quote.Pattern(`^\w[\w-]{0,63}$`)

// file is a file to write.
type file struct{ path, text string }

func run(o Options) error {
	var files []file
	if !o.EditorOnly {
		var err error
		if files, err = projectFiles(o.Dir, o.app); err != nil {
			return err
		}
	}
	if settings := filepath.Join(o.Dir, ".luarc.json"); !exists(settings) {
		files = append(files, file{settings, definitions.Settings()})
	} else {
		quote.Fprintf(o.Err, "%s is kept; its workspace.library should include .tidelock\n", settings)
	}
	files = append(files, file{filepath.Join(o.Dir, ".tidelock", "tidelock.lua"), definitions.Lua()})
	if err := o.write(files); err != nil {
		return err
	}
	switch {
	case o.app != nil:
		fmt.Fprintln(o.Out, "next: follow", quote.Path(filepath.Join(o.Dir, "README.md")))
	case !o.EditorOnly:
		fmt.Fprintln(o.Out, "next: tidelock dev", quote.Path(files[0].path))
	}
	return nil
}

func (o Options) write(files []file) error {
	for _, f := range files {
		if err := os.MkdirAll(filepath.Dir(f.path), 0o777); err != nil {
			return err
		}
		if err := os.WriteFile(f.path, []byte(f.text), 0o666); err != nil {
			return err
		}
		fmt.Fprintln(o.Out, "wrote", quote.Terminal(f.path))
	}
	return nil
}

// projectFiles returns the script, its tests, the files of the application if there is one, and the
// README, unless one of them exists.
func projectFiles(dir string, app *application) ([]file, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	name := filepath.Base(absolute)
	if !validName().MatchString(name) || strings.HasSuffix(name, "_test") {
		return nil, exit.Usagef("%q cannot name a machine: use at most 64 letters, digits, _ and -, "+
			"without - at the beginning or _test at the end", name)
	}
	fill := strings.NewReplacer("NAME", name)
	files, err := render(fill, ".", "NAME.lua", "NAME_test.lua")
	if err != nil {
		return nil, err
	}
	top := "."
	if app != nil {
		added, err := app.files(files[0])
		if err != nil {
			return nil, err
		}
		files, top = append(files, added...), app.language
	}
	parts, err := render(fill, ".", path.Join(top, "README.md"), "script.md")
	if err != nil {
		return nil, err
	}
	return placeIn(dir, append(files, file{"README.md", parts[0].text + "\n" + parts[1].text}))
}

// placeIn puts a directory before the paths of files, unless one of them exists there.
func placeIn(dir string, files []file) ([]file, error) {
	for i := range files {
		if files[i].path = filepath.Join(dir, files[i].path); exists(files[i].path) {
			return nil, exit.Usagef("%s exists; nothing was written", files[i].path)
		}
	}
	return files, nil
}

// render returns templates of a directory, with their names and texts filled in.
func render(fill *strings.Replacer, dir string, names ...string) (files []file, _ error) {
	for _, name := range names {
		text, err := templates.ReadFile(path.Join("template", dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file{fill.Replace(name), fill.Replace(string(text))})
	}
	return files, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
