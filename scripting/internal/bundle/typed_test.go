package bundle_test

import (
	"bytes"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
)

// TestTyped: what is typed or pasted outside of strings and comments reads as it is meant.
func TestTyped(t *testing.T) {
	for text, want := range map[string]string{
		"#!/usr/bin/env lua\nreturn 1":            "--#!/usr/bin/env lua\nreturn 1",
		"# a line that lua skips\nreturn 1":       "--# a line that lua skips\nreturn 1",
		"return\u00a01 +\u202f2\u3000":            "return 1 + 2 ",
		"re\u200bturn\ufeff 1":                    "return 1",
		"return '\u00a0' --\u00a0\u200b\n":        "return '\u00a0' --\u00a0\u200b\n",
		"return [[\u00a0]], [=[]]\u00a0]=]":       "return [[\u00a0]], [=[]]\u00a0]=]",
		"--[[\u00a0]]\u00a0return \"\\\"\u00a0\"": "--[[\u00a0]] return \"\\\"\u00a0\"",
		"return t[\u00a01] -- caf\xe9":            "return t[ 1] -- caf\xe9",
		"return 'caf\xe9'\r\n":                    "return 'caf\xe9'\r\n",
	} {
		if got := string(bundle.Typed([]byte(text))); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// TestExplainNamesTheCharacter, in whichever file it stands.
func TestExplainNamesTheCharacter(t *testing.T) {
	for text, want := range map[string]string{
		"-- “\nreturn “x”": `m.lua:2: Lua does not know “ (U+201C); write "`,
		"\r\rreturn 1 – 1": `m.lua:3: Lua does not know – (U+2013); write -`,
		"return \x93x\x94": "m.lua:1: Lua does not know byte 0x93, which is not UTF-8; " +
			"save the file as UTF-8",
		"return 1\x1b[0m": "m.lua:1: Lua does not know ESC (U+001B), as in colours copied " +
			"from a terminal; remove it",
		"return 'é' ` 'é'":    "m.lua:1: Invalid token near '`'",
		"return (1 'é'":       "m.lua:1: syntax error near 'é'",
		"return é, require 1": "m.lua:1: Lua does not know é (U+00E9)",
	} {
		_, err := sandbox.Compile("m.lua", []byte(text))
		if got := bundle.Explain("m.lua", []byte(text), err); got == nil || got.Error() != want {
			t.Errorf("%q: got %v, want %s", text, got, want)
		}
	}
	both := bundle.Bundle([]bundle.File{
		{Text: []byte(`local a = require "a" return a`)}, {Module: "a", Text: []byte("return ‘x’")},
	})
	_, err := sandbox.Compile("m.lua", both)
	want := "a.lua:1: Lua does not know ‘ (U+2018); write '"
	if got := bundle.Explain("m.lua", both, err); got == nil || got.Error() != want {
		t.Errorf("in a module: got %v, want %s", got, want)
	}
	if err := bundle.Explain("m.lua", []byte("return 1"), nil); err != nil {
		t.Errorf("nothing is wrong: got %v", err)
	}
}

// FuzzTyped: a script that Compile takes stays as it is, so its hash does, too.
func FuzzTyped(f *testing.F) {
	for _, text := range []string{
		"return '\u00a0', \"\\\"\u00a0\" --\u00a0", "--[==[ ]]\u200b ]==] return [=[\u00a0]=]",
		"local t = {[1] = [[\u00a0]]} --[=\u00a0\nreturn t[#t] -- '\n", "return 'a\\\n\u00a0'", "# x",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if _, err := sandbox.Compile("m.lua", text); err == nil &&
			!bytes.Equal(bundle.Typed(text), text) {
			t.Errorf("got %q of %q", bundle.Typed(text), text)
		}
	})
}
