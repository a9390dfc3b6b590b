package httpapi

import (
	"cmp"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// collections lists the collections of the script.
func (x *exchange) collections() error {
	if err := x.only(); err != nil {
		return err
	}
	data := value.AppendString(value.AppendArray(nil, 1), reserved.Collections)
	return x.answer(core.RequestQuery, data)
}

// rows answers with a page of the rows of a collection.
func (x *exchange) rows() error {
	if err := x.only("prefix", "limit", "cursor"); err != nil {
		return err
	}
	limit, err := strconv.ParseUint(cmp.Or(x.params.Get("limit"), "100"), 10, 32)
	if err != nil {
		return api.Malformed("limit must be a positive integer, got %q", x.params.Get("limit"))
	}
	data := value.AppendString(value.AppendArray(nil, 5), reserved.Rows)
	data = value.AppendString(data, x.request.PathValue("collection"))
	data = value.AppendString(data, x.params.Get("prefix"))
	data = value.AppendString(data, x.params.Get("cursor"))
	return x.answer(core.RequestQuery, value.AppendNumber(data, float64(limit)))
}
