package scripting

import (
	"bytes"
	"embed"
	"io/fs"
	"os"
)

//go:embed machines/redis/*.lua machines/first/redis/*.lua
var redisFiles embed.FS

// redisName is the path by which ReadSource finds NewestRedis.
const redisName = "redis"

// redisLanguage is the version of the language that NewestRedis needs.
const redisLanguage = 7

// NewestRedis is the machine that has the commands of Redis. It needs version 7 of the language.
// Replicas take its text from the log, so it may change from version to version.
func NewestRedis() Source { return redisIn("machines/redis") }

// Redis is the first version of NewestRedis, which needs version 6 of the language. Its text never
// changes, because the logs of programs that run it with New do not hold it.
func Redis() Source { return redisIn("machines/first/redis") }

func redisIn(path string) Source {
	dir, _ := fs.Sub(redisFiles, path) // embedded files can be read
	text, _ := fs.ReadFile(dir, "redis.lua")
	src, _ := withModules("redis.lua", text, dir)
	return src
}

// LocalIn returns the script to install in a version of the language. That is Local, or Redis in
// place of a NewestRedis that the version cannot run.
func (m *Machine) LocalIn(language uint32) Source {
	if language < redisLanguage && m.localAs.Name == redisName &&
		bytes.Equal(m.local.Text, NewestRedis().Text) {
		return Redis()
	}
	return m.local
}

// isRedis reports whether a path names the built-in machine, and no file.
func isRedis(path string) bool {
	if path != redisName {
		return false
	}
	info, err := os.Stat(path)
	return err != nil || info.IsDir()
}
