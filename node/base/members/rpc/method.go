package rpc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"meridian/cluster"
)

// Method is the name of a call, with the types of its request and response.
type Method[Req, Resp any] string

// None is the type of an empty request or response.
type None struct{}

// Transport sends an encoded request to a node.
type Transport func(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error)

// WithTimeout returns a Transport that limits each call of send to a timeout.
func WithTimeout(send Transport, timeout time.Duration) Transport {
	return func(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return send(ctx, to, method, body)
	}
}

// Registry receives the calls of other nodes.
type Registry interface {
	Handle(method string, h cluster.Handler)
}

// Call calls the method on a node.
func (m Method[Req, Resp]) Call(ctx context.Context, send Transport, to cluster.NodeID, request Req) (response Resp, err error) {
	if _, skipped := SkipList(ctx).Load(to); skipped {
		return response, ErrSkipped
	}
	body, err := encode(request)
	if err == nil {
		body, err = send(ctx, to, string(m), body)
	}
	if err != nil {
		return response, err
	}
	if err := decode(body, &response); err != nil {
		return response, fmt.Errorf("reading the response of node %s to %s: %w", to, m, err)
	}
	return response, nil
}

// Handler serves a method.
type Handler[Req, Resp any] = func(ctx context.Context, from cluster.NodeID, request Req) (Resp, error)

// Mux is a Registry that holds the handlers by method name.
type Mux map[string]cluster.Handler

// Handle implements Registry.
func (m Mux) Handle(method string, h cluster.Handler) { m[method] = h }

// Handle registers the function that serves the method.
func (m Method[Req, Resp]) Handle(r Registry, serve Handler[Req, Resp]) {
	r.Handle(string(m), func(ctx context.Context, from cluster.NodeID, body []byte) ([]byte, error) {
		var request Req
		if err := decode(body, &request); err != nil {
			return nil, fmt.Errorf("reading the %s request of node %s: %w", m, from, err)
		}
		response, err := serve(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return encode(response)
	})
}

func encode(value any) ([]byte, error) {
	switch v := value.(type) {
	case None:
		return nil, nil
	case []byte:
		return v, nil
	}
	return json.Marshal(value)
}

func decode(body []byte, into any) error {
	switch v := into.(type) {
	case *None:
		return nil
	case *[]byte:
		*v = body
		return nil
	}
	return json.Unmarshal(body, into)
}

// ErrSkipped is the result of calling a node that is on the context's skip list.
var ErrSkipped = errors.New("the node is not responding")

type skipListKey struct{}

// WithSkipList returns a context for a series of calls that should wait only once for an unreachable node.
func WithSkipList(ctx context.Context) context.Context {
	return context.WithValue(ctx, skipListKey{}, &sync.Map{})
}

// SkipList returns the set of node IDs to which calls with ctx fail immediately.
func SkipList(ctx context.Context) *sync.Map {
	list, _ := ctx.Value(skipListKey{}).(*sync.Map)
	return cmp.Or(list, &sync.Map{})
}
