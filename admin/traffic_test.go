package admin_test

import (
	"context"

	"meridian/admin/api"
)

func (c *fakeCluster) Traffic(context.Context) (api.Traffic, error) {
	return api.Traffic{Start: at("2026-01-02T03:04:05Z"), StepSeconds: 10, Locations: []api.LocationTraffic{{
		ID: "westus2", Answers: []uint64{1, 0}, Requests: []uint64{2, 0}, Errors: []uint64{0, 0}, Latency: []*float64{new(3.5), nil},
	}}}, nil
}

func (c *fakeCluster) PastTraffic(_ context.Context, q api.TrafficQuery) (api.Traffic, error) {
	return api.Traffic{Start: q.Since, StepSeconds: 60, History: true, Missing: []int{0}, Profiles: []api.ProfileTotals{{Name: q.Profile}}}, nil
}

func (c *fakeCluster) IncidentReport(context.Context, api.TrafficQuery, string) (api.DrillReport, error) {
	return api.DrillReport{ContentType: "application/json", Body: []byte(`{"incidents":[]}`)}, nil
}

func (c *fakeCluster) Places(_ context.Context, profile string) ([]api.Place, error) {
	if profile != "" && profile != "shop" {
		return nil, api.Errorf(api.NotFound, "profile %q: there is shop", profile)
	}
	return []api.Place{{Code: "DE", Latitude: 52.5, Longitude: 13.37, Client: "193.99.144.0/24", Locations: []string{"westus2"}}}, nil
}
