package admin_test

import (
	"context"

	"meridian/admin/api"
)

func (c *fakeCluster) PurgeCache(context.Context, api.CachePurge) (api.CachePurged, error) {
	return api.CachePurged{Complete: true, Nodes: []api.NodeCachePurged{{Node: "us-1", Location: "westus2", Removed: 3}}}, nil
}

func cacheRequests() []orderRequest {
	return []orderRequest{
		{"POST", "/v1/cache/purge", `{"api":"shop","path":"/a/*"}`, 200, false, ""},
		{"POST", "/v1/cache/purge", `{}`, 422, false, ""},
		{"POST", "/v1/cache/purge", `{"all":true,"api":"shop"}`, 422, false, ""},
		{"POST", "/v1/cache/purge", `{"path":"/*/a"}`, 422, false, ""},
	}
}
