package simulation

import (
	"bytes"
	"context"
	"errors"
	"os"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/geotest"
	"meridian/node"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing/geo"
)

// goTest begins the commands that repeat a failed test.
const goTest = "go test ./node/nodetest/simulation"

// patience is the timeout for calls that should return soon.
const patience = 15 * time.Second

// threePlaces is a plan with external gateways.
const threePlaces = nodetest.Header + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance, ttl: 1}
safety: {minEnabledLocations: 1}
`

// memoryDir returns a temporary directory, in memory if possible: nodes sync
// every file that they write.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "meridian-simulation-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func smallAtlas(geo.Options) (snapshot.Atlas, error) { return geotest.Atlas{}, nil }

// operatorTerms returns the usual terms of an operator's request.
func operatorTerms() api.ChangeOptions {
	return api.ChangeOptions{By: "alice", Reason: "test", Wait: api.WaitReachable, Timeout: patience}
}

// kindOf is the kind of an API error; empty for none.
func kindOf(err error) api.Kind {
	if fault, ok := errors.AsType[*api.Error](err); ok {
		return fault.Kind
	}
	return ""
}

func takeBackup(ctx context.Context, n *node.Node) ([]byte, error) {
	var archive bytes.Buffer
	write, err := n.Declare.Backups.Backup(ctx)
	if err == nil {
		err = write(&archive)
	}
	return archive.Bytes(), err
}

// syncedBuffer is a buffer that is safe for concurrent use.
type syncedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncedBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncedBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}
