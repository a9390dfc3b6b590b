package api

import (
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// DescribeQuery returns the query that a Lua machine answers with a string, its core.Description in
// JSON.
func DescribeQuery() []byte {
	return value.AppendString(value.AppendArray(nil, 1), reserved.Describe)
}

// Description is a core.Description as clients see it. Its JSON form is stable.
type Description struct {
	Name        string     `json:"name"`
	Version     int        `json:"version"`
	Doc         string     `json:"doc,omitempty"`
	ChecksTypes bool       `json:"checks_types"`
	Commands    []Function `json:"commands"`
	Queries     []Function `json:"queries"`
	Routes      []Route    `json:"routes,omitempty"`

	Types map[string]string `json:"types,omitempty"` // the classes and aliases, by name
}

// Route is a route in a Description.
type Route struct {
	Pattern string   `json:"pattern"`
	IsQuery bool     `json:"query"`
	Webhook string   `json:"webhook,omitempty"`
	Headers []string `json:"headers,omitempty"`
	File    string   `json:"file,omitempty"`
	Line    int      `json:"line,omitempty"`
	Doc     string   `json:"doc,omitempty"`
}

// Function is a command or a query in a Description.
type Function struct {
	Name       string      `json:"name"`
	Doc        string      `json:"doc,omitempty"`
	Parameters []Parameter `json:"parameters"` // null: unknown
	IsVariadic bool        `json:"variadic,omitempty"`
	Result     Parameter   `json:"result,omitzero"`
	File       string      `json:"file,omitempty"`
	Line       int         `json:"line,omitempty"`
}

// Parameter is a parameter or the result of a Function.
type Parameter struct {
	Name    string          `json:"name,omitempty"`
	Type    string          `json:"type,omitempty"`
	Default json.RawMessage `json:"default,omitempty"`
	Doc     string          `json:"doc,omitempty"`
}

// DescriptionOf converts the description of a machine.
func DescriptionOf(d core.Description) Description {
	out := Description{
		Name: d.Name, Version: d.Version, Doc: d.Doc, ChecksTypes: d.ChecksTypes,
		Commands: []Function{}, Queries: []Function{}, Types: d.Named,
	}
	for _, r := range d.Routes {
		out.Routes = append(out.Routes, Route(r))
	}
	for _, f := range d.Functions {
		g := Function{Name: f.Name, Doc: f.Doc, IsVariadic: f.IsVariadic, File: f.File, Line: f.Line,
			Result: Parameter{Type: f.Result.Type, Doc: f.Result.Doc}}
		if f.Parameters != nil {
			g.Parameters = make([]Parameter, len(f.Parameters))
		}
		for i, name := range f.Parameters {
			a := f.Annotation(i)
			g.Parameters[i] = Parameter{name, a.Type, json.RawMessage(a.Default), a.Doc}
		}
		if f.IsQuery {
			out.Queries = append(out.Queries, g)
		} else {
			out.Commands = append(out.Commands, g)
		}
	}
	return out
}
