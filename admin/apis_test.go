package admin_test

import (
	"context"

	"meridian/admin/api"
)

func (c *fakeCluster) APIs(context.Context) (api.APIs, error) {
	policies := []api.PolicyElement{{Section: "inbound", Element: "set-header", Scope: "api", File: "orders.xml", Line: 3}}
	return api.APIs{APIs: []api.API{{
		Name: "orders", DisplayName: "Orders", Path: "/orders", Backend: "test-pool", PoolMembers: []string{"test1"}, Policies: policies,
		Operations: []api.APIOperation{{Name: "get", DisplayName: "get", Method: "GET", URLTemplate: "/{id}"}},
	}}}, nil
}
