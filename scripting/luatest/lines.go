package luatest

import (
	"path"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Line has the counters of the statements that begin in a line of the machine.
type Line struct {
	File       string `json:"file"`
	Line       int    `json:"line"`
	Text       string `json:"text"`
	Statements int    `json:"statements"`
	Missed     int    `json:"missed"` // statements that never ran
	Runs       int64  `json:"runs"`   // executions of the most executed statement
	Steps      int64  `json:"steps"`
	Bytes      int64  `json:"bytes"`
}

// Lines adds up a profile of the machine by line, in the order of the source.
func (f *File) Lines(p *lua.Profile) (lines []Line) {
	files, _ := bundle.Unbundle(f.Machine.Text) // New has read the bundle
	texts := map[string]comments.File{}
	for _, file := range files {
		texts[file.Module] = comments.Split(file.Text)
	}
	indexes := map[Line]int{}
	for _, s := range p.Statements {
		key := Line{File: f.Machine.Name, Line: s.Line}
		if s.Module != "" {
			key.File = path.Join(path.Dir(key.File), s.Module+".lua")
		}
		if text := texts[s.Module]; s.Line >= 1 && s.Line <= len(text) {
			key.Text = strings.TrimSpace(text[s.Line-1])
		}
		if _, ok := indexes[key]; !ok {
			indexes[key], lines = len(lines), append(lines, key)
		}
		l := &lines[indexes[key]]
		l.Statements++
		if s.Runs == 0 {
			l.Missed++
		}
		l.Runs, l.Steps, l.Bytes = max(l.Runs, s.Runs), l.Steps+s.Used.Steps, l.Bytes+s.Used.Bytes
	}
	return lines
}
