package scripting

import (
	"embed"
	"io/fs"
	"slices"
	"sync"
)

//go:embed machines/redis/*.lua machines/first/redis/*.lua
var redisFiles embed.FS

// secondRedis is the SHA-256 of version 2 of NewestRedis, which release 0.3 installs.
const secondRedis = "d52402ed04134bfb1a0500a2da00ad9710177bffe8c16b4bed958506de8b2e42"

// thirdRedis is that of version 3, which release 0.4 installs.
const thirdRedis = "fa4359e609732586c1d296db9946929143d17b5b4c0855aaa4a18918183dff8a"

// fourthRedis is that of version 4, which release 0.5 installs.
const fourthRedis = "a6c37815a57f51477cf95e158623e180f93cbeb4f6b7fcd6c259d04d62495dd8"

// NewestRedis is the machine that has the commands of Redis. It needs version 7 of the language,
// and version 9 to delete any number of elements and to serve consumers at a size limit.
// Replicas take its text from the log, so it may change from version to version.
func NewestRedis() Source { return redisRegistry.newest() }

// Redis is the first version of NewestRedis, which needs version 6 of the language. Its text never
// changes, because the logs of programs that run it with New do not hold it.
func Redis() Source { return redisRegistry.first() }

var redisRegistry = struct{ newest, first func() Source }{
	redisIn("machines/redis"), redisIn("machines/first/redis"),
}

// redisIn returns a function that returns a copy of the source in a directory. Only its first call
// looks for the modules, which requires parsing them all.
func redisIn(path string) func() Source {
	bundled := sync.OnceValue(func() Source {
		dir, _ := fs.Sub(redisFiles, path) // embedded files can be read
		text, _ := fs.ReadFile(dir, "redis.lua")
		src, _ := withModules("redis.lua", text, dir)
		return src
	})
	return func() Source {
		src := bundled()
		src.Text = slices.Clone(src.Text)
		return src
	}
}
