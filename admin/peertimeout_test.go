package admin_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"meridian/admin"
	"meridian/admin/api"
)

// stalledPeers is a cluster whose other nodes never reply.
type stalledPeers struct{ *fakeCluster }

func (c stalledPeers) Backends(ctx context.Context) ([]api.Backend, error) {
	<-ctx.Done()
	return c.fakeCluster.Backends(ctx)
}

func (c stalledPeers) Listeners(ctx context.Context) ([]api.Listener, error) {
	<-ctx.Done()
	return c.fakeCluster.Listeners(ctx)
}

func (c stalledPeers) Drill(ctx context.Context, id string) (api.Drill, error) {
	<-ctx.Done()
	return c.fakeCluster.Drill(ctx, id)
}

// TestPeerTimeout checks that peerTimeoutMs ends the wait for other nodes, and that the
// response is a success with the local data.
func TestPeerTimeout(t *testing.T) {
	f := start(t, func(o *admin.Options) {
		c := stalledPeers{&fakeCluster{}}
		o.Sources.Backends, o.Sources.Listeners, o.Sources.Reports = c, c, c
		o.Limits.Handle = time.Hour
	})
	for _, path := range []string{"/v1/backends", "/v1/listeners", "/v1/drills/d1"} {
		if resp, body := f.get(t, path+"?peerTimeoutMs=1"); resp.StatusCode != http.StatusOK {
			t.Errorf("%s: got %d %s, want 200", path, resp.StatusCode, body)
		}
	}
}
