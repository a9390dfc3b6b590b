package scripting

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// Source is the text of a script and the name of its file. Its fields are:
//
//	Name string  the file name, for messages
//	Text []byte  the file, bundled with the modules that it requires
type Source = requests.Source

// ReadSource reads a script and, from its directory and below, the modules that it requires
// directly or indirectly. Missing modules and sources that are too long are errors of New. Files
// may begin with a #! line, and with a byte-order mark, which UTF-16 needs. Errors are those of the
// file system, and for a NUL, invalid UTF-16 or too many modules. The paths "kv" and "redis" are
// the newest versions of the built-in machines, unless there is such a file.
func ReadSource(path string) (Source, error) {
	if src, ok := builtInAt(path); ok {
		return src, nil
	}
	src := Source{Name: filepath.Base(path)}
	text, err := readFile(os.Open(path))
	if err != nil {
		return src, fmt.Errorf("read script: %w", err)
	}
	dir, err := os.OpenRoot(filepath.Dir(path)) // modules must be within it
	if err != nil {
		return src, fmt.Errorf("read script: %w", err)
	}
	defer dir.Close()
	return withModules(src.Name, text, dir.FS())
}

// ReadSourceFS is ReadSource for a script in the root of dir, such as a folder of an embed.FS.
func ReadSourceFS(dir fs.FS, name string) (Source, error) {
	text, err := readFile(dir.Open(name))
	if err != nil {
		return Source{Name: name}, fmt.Errorf("read script: %w", err)
	}
	return withModules(name, text, dir)
}

// withModules returns the source of a script with the modules that it requires from dir.
func withModules(file string, text []byte, dir fs.FS) (Source, error) {
	src := Source{Name: file, Text: text}
	if bytes.HasPrefix(text, []byte(bundle.Magic)) {
		return src, nil
	}
	files, size := []bundle.File{{Text: text}}, len(text)
	for i := 0; i < len(files) && size <= bundle.MaxSource; i++ {
		for _, name := range lua.Requires(files[i].Text) {
			module, isNew, err := readModule(name, dir, files)
			switch {
			case err != nil:
				return src, fmt.Errorf("read module %s: %w", name, err)
			case isNew && len(files) > bundle.MaxModules:
				return src, fmt.Errorf("read module %s: more than %d modules", name, bundle.MaxModules)
			case isNew:
				files, size = append(files, module), size+len(module.Text)
			}
		}
	}
	if len(files) > 1 {
		src.Text = bundle.Bundle(files)
	}
	return src, nil
}

// readModule reads the module that a name of require stands for. isNew is false if it is among
// known, or if there is none.
func readModule(name string, dir fs.FS, known []bundle.File) (_ bundle.File, isNew bool, _ error) {
	for _, path := range lua.ModulesOf(name) {
		if slices.ContainsFunc(known, func(f bundle.File) bool { return f.Module == path }) {
			break
		}
		text, err := readFile(dir.Open(path + ".lua"))
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return bundle.File{Module: path, Text: text}, err == nil, err
		}
	}
	return bundle.File{}, false, nil
}

// readFile reads a file, up to one byte more than a script may have.
func readFile(file fs.File, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(plain.NewReader(file), bundle.MaxSource+1))
	if _, isOfFile := errors.AsType[*fs.PathError](err); err != nil && !isOfFile {
		err = fmt.Errorf("line %d: %w", 1+bytes.Count(text, []byte("\n")), err)
	}
	return bundle.Typed(text), err
}
