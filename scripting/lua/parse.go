package lua

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// parseFile parses a file that scan has accepted.
func parseFile(name, gotoName string, source []byte) (chunk []ast.Stmt, err error) {
	defer func() {
		if p := recover(); p != nil { // the parser panics for some mistakes
			err = &SyntaxError{name, 0, fmt.Sprint(p)}
		}
	}()
	chunk, err = parse.Parse(bytes.NewReader(source), name)
	return chunk, syntaxError(name, gotoName, source, err)
}

// syntaxError converts an error of the parser to a *SyntaxError, and adds advice for common
// mistakes.
func syntaxError(name, gotoName string, source []byte, err error) error {
	var bad *parse.Error
	if err == nil || !errors.As(err, &bad) {
		return err
	}
	e := &SyntaxError{File: name, Line: bad.Pos.Line, Message: bad.Message}
	if e.Message == "" || e.Message == "parse error" {
		e.Message = "syntax error"
	}
	switch {
	case bad.Pos.Line == parse.EOF || bad.Token == "":
		e.Line = 1 + bytes.Count(bytes.TrimRight(source, "\n"), []byte("\n"))
		e.Message += " near the end of the file" + mistakeHint(source, 0, "")
	case strings.HasPrefix(bad.Token, "!"):
		e.Message = "unexpected '!'; unequal is written ~= in Lua, and 'not' negates a condition"
	case gotoName != "":
		e.Message += " near '" + shorten(bad.Token) + "'; goto is no statement of Lua 5.1, use a loop " +
			"or a function"
	default:
		e.Message += " near '" + shorten(strings.TrimSpace(bad.Token)) + "'" +
			mistakeHint(source, e.Line, bad.Token)
	}
	return e
}

func nestingError(name string, line int) error {
	return &SyntaxError{name, line, fmt.Sprintf(
		"more than %d levels of nesting; split the expression or the function", MaxNesting)}
}

// scan checks the limits of nesting and of literals before the parser runs, because the parser is
// recursive. It also replaces the word goto, which is a name in Lua 5.1 but a keyword of the
// parser, by a name of the same length that the file does not use. It returns that name as
// gotoName, or an empty string. It sets file.requires.
func scan(file *source, source []byte) (text []byte, gotoName string, err error) {
	name, last := file.name, lastTokens{}
	s, lexer := parse.NewScanner(bytes.NewReader(source), name), &parse.Lexer{}
	depth, literals := 0, map[string]bool{}
	var gotos []ast.Position
	for {
		tok, err := s.Scan(lexer)
		if err != nil {
			return nil, "", syntaxError(name, "", source, err)
		}
		lexer.PrevTokenType = tok.Type
		if module, ok := last.add(tok); ok {
			file.requires = append(file.requires, module)
		}
		switch tok.Type {
		case parse.EOF:
			text, gotoName = renameGoto(source, gotos, literals)
			return text, gotoName, nil
		case parse.TGoto:
			gotos = append(gotos, tok.Pos)
		case '(', '[', '{', parse.TFunction, parse.TDo, parse.TThen, parse.TRepeat:
			depth++
		case ')', ']', '}', parse.TEnd, parse.TUntil, parse.TElseIf:
			depth--
		case parse.TIdent, parse.TNumber, parse.TString:
			literals[tok.Str] = true
		}
		if depth > MaxNesting {
			return nil, "", nestingError(name, tok.Pos.Line)
		}
		if len(literals) > MaxLiterals {
			return nil, "", &SyntaxError{name, tok.Pos.Line, fmt.Sprintf(
				"more than %d different names, numbers and strings in one file", MaxLiterals)}
		}
	}
}

// renameGoto replaces the word goto at the given positions by an unused name.
func renameGoto(
	source []byte, at []ast.Position, used map[string]bool,
) (text []byte, gotoName string) {
	if len(at) == 0 {
		return source, ""
	}
	for i := 0; gotoName == "" || used[gotoName]; i++ {
		gotoName = fmt.Sprintf("g%03d", i)
	}
	lines := bytes.SplitAfter(slices.Clone(source), []byte("\n"))
	for _, p := range at {
		if p.Line > len(lines) {
			continue
		}
		line := lines[p.Line-1]
		from := max(0, min(p.Column-1, len(line)))
		if i := bytes.Index(line[from:], []byte("goto")); i >= 0 {
			copy(line[from+i:], gotoName)
		}
	}
	return bytes.Join(lines, nil), gotoName
}
