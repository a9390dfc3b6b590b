package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// inspect returns the handler of a reserved query, whose arguments are numbers.
func inspect(query string, arguments ...float64) func(*exchange) error {
	return func(x *exchange) error {
		if err := x.only(); err != nil {
			return err
		}
		data := value.AppendString(value.AppendArray(nil, 1+len(arguments)), query)
		for _, n := range arguments {
			data = value.AppendNumber(data, n)
		}
		return x.answer(core.RequestQuery, data)
	}
}

// statistics returns the handler of @stats or @logs, whose argument is a parameter.
func statistics(query, parameter string) func(*exchange) error {
	return func(x *exchange) error {
		if err := x.only(parameter); err != nil {
			return err
		}
		reply, err := x.do(core.RequestQuery, reserved.EncodeReport(query, x.params.Get(parameter)))
		text, err := reserved.ReportIn(reply.Result.Value, err)
		if err != nil {
			return err
		}
		return x.sendDocument(jsonType, fmt.Appendf(nil, "%s\n", text))
	}
}

// users lists the users, without their secrets.
func (x *exchange) users() error {
	if err := x.only(); err != nil {
		return err
	}
	request, err := json.Marshal(access.Request{Users: true})
	if err != nil {
		return err
	}
	reply, err := x.do(core.RequestAccess, request)
	if err != nil {
		return err
	}
	return x.sendDocument(jsonType, fmt.Appendf(nil, "%s\n", reply.Result.Value))
}

// searchParameters make a request for rows a search; see reserved.Rows.
var searchParameters = []string{"by", "reverse", "skip", "owner", "from", "to"}

// equalParameters fix the fields of an index in a search.
var equalParameters = []string{"equal1", "equal2", "equal3", "equal4"}

// rows answers with a page of the rows of a collection.
func (x *exchange) rows() error {
	search := slices.Concat(searchParameters, equalParameters)
	others := []string{"prefix", "limit", "cursor", "separator", "where", "scan"}
	if err := x.only(append(others, search...)...); err != nil {
		return err
	}
	limit, err := strconv.ParseUint(cmp.Or(x.params.Get("limit"), "100"), 10, 32)
	if err != nil {
		return api.Malformed("limit must be a positive integer, got %q", x.params.Get("limit"))
	}
	call := []any{
		reserved.Rows, x.request.PathValue("collection"), x.params.Get("prefix"),
		x.params.Get("cursor"), float64(limit),
	}
	isSearch := slices.ContainsFunc(search, x.params.Has)
	if separator := x.params.Get("separator"); separator != "" || isSearch {
		call = append(call, separator)
	}
	if isSearch {
		if call, err = x.appendSearch(call); err != nil {
			return err
		}
	}
	if x.params.Has("where") || x.params.Has("scan") {
		return x.filter(call[1:])
	}
	return x.answerCall(call)
}

// answerCall answers with the result of a reserved query.
func (x *exchange) answerCall(call []any) error {
	data, err := value.FromAny(nil, call)
	if err != nil {
		return api.Malformed("%v", err)
	}
	return x.answer(core.RequestQuery, data)
}

// filter answers with the rows that meet the conditions in where, given the arguments of
// reserved.Rows. It follows the rules of eval.
func (x *exchange) filter(arguments []any) error {
	if err := x.admitLong("a filter"); err != nil {
		return err
	}
	scan, err := strconv.ParseUint(cmp.Or(x.params.Get("scan"), "0"), 10, 31)
	if err != nil {
		return api.Malformed("scan must be an integer from 0 on, got %q", x.params.Get("scan"))
	}
	call := []any{reserved.Filter, x.params.Get("where"), float64(scan)}
	err = x.answerCall(append(call, arguments...))
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == "unknown_query" {
		return &core.Failure{Code: f.Code, Message: "a filter needs a machine that runs a script: " +
			f.Message}
	}
	return err
}

// appendSearch appends the arguments of a search.
func (x *exchange) appendSearch(call []any) ([]any, error) {
	reverse, err := strconv.ParseBool(cmp.Or(x.params.Get("reverse"), "false"))
	if err != nil {
		return nil, api.Malformed("reverse must be true or false, got %q", x.params.Get("reverse"))
	}
	skip, err := strconv.ParseUint(cmp.Or(x.params.Get("skip"), "0"), 10, 31)
	if err != nil {
		return nil, api.Malformed("skip must be an integer from 0 on, got %q", x.params.Get("skip"))
	}
	call = append(call, cmp.Or(x.params.Get("by"), "key"), reverse, float64(skip))
	for _, name := range append([]string{"owner", "from", "to"}, equalParameters...) {
		call = append(call, x.params.Get(name))
	}
	return call, nil
}
