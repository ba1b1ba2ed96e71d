package rpc

import "sync"

// Each runs call for all nodes concurrently, and returns the results in the order of the nodes.
func Each[Node, T any](nodes []Node, call func(Node) (T, error)) ([]T, []error) {
	values, errs := make([]T, len(nodes)), make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, n := range nodes {
		calls.Go(func() { values[i], errs[i] = call(n) })
	}
	calls.Wait()
	return values, errs
}
