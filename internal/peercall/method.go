package peercall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
)

// The size limits of an encoded request and response, in bytes.
const (
	RequestMax  = 128 << 10
	ResponseMax = 4 << 20
)

// ErrNoResult is wrapped when a node has responded with an error or with an invalid response.
var ErrNoResult = errors.New("the node returned no result")

// Responded reports whether the node responded to a call that returned err. If it did not, it may still have executed the call.
func Responded(err error) bool { return err == nil || errors.Is(err, ErrNoResult) }

// Transport sends an encoded request to another node's Table, at most once. It must return when ctx ends.
type Transport func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error)

// Method declares a call. Its request Q is a struct. Its response R is sent as JSON, or unchanged if it is a []byte.
type Method[Q, R any] struct {
	Protocol    Protocol
	Timeout     time.Duration // if it is 0, only the caller's context limits the call
	ResponseMax int           // a limit below that of the transport, or 0
}

// Call calls the method on another node. It returns the zero R with an error.
func (m Method[Q, R]) Call(ctx context.Context, send Transport, node rotunda.NodeID, q Q) (R, error) {
	var none R
	if m.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, m.Timeout)
		defer cancel()
	}
	fields, err := json.Marshal(q)
	if err != nil {
		return none, err
	}
	request := fmt.Appendf(nil, `{"v":%d,"recording":%d`, m.Protocol.Version, m.Protocol.Recording)
	if string(fields) != "{}" {
		request = append(request, ',')
	}
	response, err := send(ctx, node, append(request, fields[1:]...))
	if err != nil {
		return none, err
	}
	if m.ResponseMax > 0 && len(response) > m.ResponseMax {
		return none, fmt.Errorf("%w: %s sent %d bytes, the limit is %d", ErrNoResult, node, len(response), m.ResponseMax)
	}
	r, raw := any(response).(R)
	if raw {
		return r, nil
	}
	err = json.Unmarshal(response, &r)
	if err != nil { // this includes the empty response that 0.9.0 sends for an error
		return none, fmt.Errorf("%w: %s: %w", ErrNoResult, node, err)
	}
	return r, nil
}

// Serve returns a table in which handle serves the method. The request is untrusted input, and the caller sees the text of an error.
func (m Method[Q, R]) Serve(handle func(context.Context, Q) (R, error)) Table {
	return Table{m.Protocol: func(ctx context.Context, request []byte) ([]byte, error) {
		var q Q
		err := json.Unmarshal(request, &q)
		if err != nil {
			return nil, err
		}
		r, err := handle(ctx, q)
		if err != nil {
			return nil, err
		}
		response, raw := any(r).([]byte)
		if raw {
			return response, nil
		}
		return json.Marshal(r)
	}}
}

// Result is the outcome of a call to one node.
type Result[R any] struct {
	Node  rotunda.NodeID
	Value R
	Err   error
}

// Each runs call for each node, at most limit at once, and returns the results in the order of the nodes.
func Each[R any](nodes []rotunda.NodeID, limit int, call func(rotunda.NodeID) (R, error)) []Result[R] {
	results := make([]Result[R], len(nodes))
	var calls errgroup.Group
	calls.SetLimit(limit)
	for i, node := range nodes {
		calls.Go(func() error {
			value, err := call(node)
			results[i] = Result[R]{node, value, err}
			return nil
		})
	}
	_ = calls.Wait() // the errors are in the results
	return results
}
