package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The routes that find, create and drop a machine are about the cluster. So their parameter is not
// {machine}, which would send the request to that machine.
const (
	nameParameter = "machine_name"
	machinePath   = machinesPath + "{" + nameParameter + "}"
)

// findMachine answers with the id and the state of a machine.
func (x *exchange) findMachine() error {
	if err := x.only(); err != nil {
		return err
	}
	answer, err := x.operateOnName("machine", object{})
	if err != nil {
		return err
	}
	return x.sendDocument(jsonType, answer)
}

// createMachine creates a machine like a template, unless it exists.
func (x *exchange) createMachine() error {
	if err := x.only(); err != nil {
		return err
	}
	body, err := x.body()
	if err != nil {
		return err
	}
	var fields map[string]json.RawMessage
	if len(body) > core.MaxChangeBytes || json.Unmarshal(body, &fields) != nil ||
		fields["name"] != nil {
		return api.Malformed(`the body must be a JSON object such as {"like":"TEMPLATE"}, optionally ` +
			"with max_size (bytes) and replicas")
	}
	arguments := object{}
	for name, value := range fields {
		arguments[name] = value
	}
	answer, err := x.operateOnName("create-machine", arguments)
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == directory.CodeExists {
		return problem(http.StatusConflict, f.Code, "%s", f.Message)
	} else if err != nil {
		return err
	}
	var outcome struct{ Created bool }
	status := http.StatusOK
	if json.Unmarshal(answer, &outcome) == nil && outcome.Created {
		status = http.StatusCreated
	}
	x.send(status, answer)
	return nil
}

// dropMachine drops a machine, if it exists and has the id that the URL may name.
func (x *exchange) dropMachine() error {
	if err := x.only("id"); err != nil {
		return err
	}
	arguments := object{}
	if x.params.Has("id") {
		arguments["id"] = x.params.Get("id")
	}
	answer, err := x.operateOnName("drop-machine", arguments)
	if err != nil {
		return err
	}
	x.send(http.StatusOK, answer)
	return nil
}

// operateOnName carries out an operation of operate.Cluster with the name in the path.
func (x *exchange) operateOnName(operation string, arguments object) ([]byte, error) {
	arguments["name"] = x.request.PathValue(nameParameter)
	data, err := json.Marshal(arguments)
	if err != nil {
		return nil, err
	}
	answer, err := x.cluster().Do(x.request.Context(), operation, data)
	return append(answer, '\n'), err
}

// provisionOperation returns what OpenAPI says about these routes, or nil for another.
func provisionOperation(pattern string) object {
	text, flag := object{"type": "string"}, object{"type": "boolean"}
	name := object{"name": nameParameter, "in": "path", "required": true, "schema": text}
	switch pattern {
	case "GET " + machinePath:
		found := object{"name": text, "id": text, "state": text, "like": text}
		return object{
			"summary":   "Finds a machine.",
			"responses": responses(objectSchema(found, "name", "id", "state")),
		}
	case "PUT " + machinePath:
		asked := object{
			"like": text, "replicas": object{"type": "integer"},
			"max_size": object{"type": "integer", "format": "int64"},
		}
		answers := responses(objectSchema(object{"name": text, "created": flag}, "name", "created"))
		answers["201"] = answers["200"]
		return object{
			"summary":     "Creates a machine with the script of another, unless it exists.",
			"requestBody": object{"required": true, "content": inJSON(objectSchema(asked, "like"))},
			"responses":   answers,
		}
	case "DELETE " + machinePath:
		return object{
			"summary":    "Deletes a machine with its data.",
			"parameters": []object{name, {"name": "id", "in": "query", "schema": text}},
			"responses":  responses(objectSchema(object{"name": text, "dropped": flag}, "name", "dropped")),
		}
	}
	return nil
}
