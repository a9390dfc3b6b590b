package configfile

import (
	"os"
	"path/filepath"
)

// findInput returns the path of the file beside the configuration, if path is relative and the
// working directory has no such file. Otherwise it returns path.
func (f *File) findInput(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	beside, err := filepath.Abs(filepath.Join(filepath.Dir(f.Path), path))
	if err == nil && !isFile(path) && isFile(beside) {
		return beside
	}
	return path
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}
