// Package jsonvalue (not meant for users) converts values of a machine to JSON and back without
// loss, for APIs that speak JSON. Both directions work on the canonical bytes of package value.
//
// A value that JSON cannot express is written as an object with one key that begins with @:
//
//	{"@bytes":"/w=="}    a string that is not UTF-8, in base64
//	{"@map":[[7,"x"]]}   a table with a key that is an integer, or a string that is not UTF-8
//	{"@number":"inf"}    inf, -inf or nan
//
// Every other object is a table. A key that begins with @ is written with a second one, and one
// that begins with @@ is read without the first; so "@type" and "@@type" are the same key.
//
// JSON is read in one of two forms. The plain form has [] for {}, and lacks the members that are
// null. The exact form keeps both, and is only for scripts from ExactFrom on; see Exact and For.
//
// Integers are exact below 2^53: Parse refuses longer ones, since JavaScript and other
// readers of JSON may have rounded them before they were sent. The exact form also refuses a number
// with more digits than a float64 is printed with; see IsRounded.
//
// All APIs and the command line read JSON with this package. The command line prints a form of its
// own, value.ToJSON, which writes integer keys as text.
package jsonvalue
