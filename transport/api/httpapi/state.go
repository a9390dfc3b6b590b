package httpapi

import (
	"cmp"
	"encoding/json"
	"fmt"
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

// rows answers with a page of the rows of a collection.
func (x *exchange) rows() error {
	if err := x.only("prefix", "limit", "cursor", "separator"); err != nil {
		return err
	}
	limit, err := strconv.ParseUint(cmp.Or(x.params.Get("limit"), "100"), 10, 32)
	if err != nil {
		return api.Malformed("limit must be a positive integer, got %q", x.params.Get("limit"))
	}
	separator := x.params.Get("separator") // nodes of earlier versions take none
	data := value.AppendString(value.AppendArray(nil, 5+min(len(separator), 1)), reserved.Rows)
	data = value.AppendString(data, x.request.PathValue("collection"))
	data = value.AppendString(data, x.params.Get("prefix"))
	data = value.AppendString(data, x.params.Get("cursor"))
	data = value.AppendNumber(data, float64(limit))
	if separator != "" {
		data = value.AppendString(data, separator)
	}
	return x.answer(core.RequestQuery, data)
}
