package admin_test

import "meridian/admin/api"

type fakeBGP struct{}

func (fakeBGP) BGPRoutes() api.BGPRoutes {
	return api.BGPRoutes{Routes: []api.BGPRoute{
		{Name: "meridian_gateway", Address: "198.18.1.10", Kind: "gateway", Announce: true, Reason: "the node is ready"},
		{Name: "meridian_dns", Address: "2001:db8::53", Kind: "nameServer", Reason: "the node is stopping", Planned: true},
	}}
}
