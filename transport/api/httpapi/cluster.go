package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/internal/operate"
)

// sendJSON answers with a document of Go.
func (x *exchange) sendJSON(status int, document any) error {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(document); err != nil {
		return err
	}
	if status == http.StatusOK {
		return x.sendDocument(jsonType, text.Bytes())
	}
	x.send(status, text.Bytes())
	return nil
}

// cluster returns the operations on the cluster for this request.
func (x *exchange) cluster() operate.Cluster {
	return operate.Cluster{
		Service: x.machine.Service, Surveyor: x.server.node.Surveyor, Submit: x.do,
		Guard: x.machine.Guard,
	}
}

// cluster returns the handler of an operation of operate.Cluster.
func cluster(operation string) func(*exchange) error {
	return func(x *exchange) error {
		var arguments []byte
		if x.request.Method == http.MethodPost {
			err := x.only() // such as ?plan=true, which belongs in the body
			if err == nil {
				arguments, err = x.body()
			}
			if err != nil {
				return err
			}
		}
		answer, err := x.cluster().Do(x.request.Context(), operation, arguments)
		if err != nil {
			return err
		}
		answer = append(bytes.Clone(answer), '\n')
		if x.request.Method != http.MethodPost {
			return x.sendDocument(jsonType, answer)
		}
		x.send(http.StatusOK, answer)
		return nil
	}
}

// nodes answers with the overview of the cluster, or of the machine that a parameter names.
func (x *exchange) nodes() error {
	name := x.params.Get("machine")
	if name == "" || name == core.DefaultMachine {
		return cluster("nodes")(x)
	}
	if err := x.only("machine"); err != nil {
		return err
	}
	answer, err := x.cluster().MachineNodes(x.request.Context(), name)
	if err != nil {
		return err
	}
	return x.sendDocument(jsonType, append(answer, '\n'))
}
