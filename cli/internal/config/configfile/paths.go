package configfile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// findInputs makes each relative path of an input lead to the file beside the configuration, if
// there is none at that path in the working directory. Directories for data stay as written.
func (f *File) findInputs() {
	for i := range f.Settings {
		f.findInput(&f.Settings[i])
	}
	for i := range f.Named {
		f.findInput(&f.Named[i].Setting)
	}
}

func (f *File) findInput(s *Setting) {
	if !s.namesInput() || s.Value == "" || filepath.IsAbs(s.Value) {
		return
	}
	beside, err := filepath.Abs(filepath.Join(filepath.Dir(f.Path), s.Value))
	if err == nil && !isFile(s.Value) && isFile(beside) {
		s.Value = beside
	}
}

// namesInput reports whether the value of a setting is the path of a file that a program reads.
func (s Setting) namesInput() bool {
	if s.Name == "script" || s.Name == "machine.lua.script" {
		return s.Value != "kv" && s.Value != "redis" // built in
	}
	ends := func(suffix string) bool { return strings.HasSuffix(s.Name, suffix) }
	return slices.ContainsFunc([]string{".tls.cert", ".tls.key", ".tls.ca", "_file"}, ends)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}
