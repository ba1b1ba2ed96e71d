package client

import (
	"context"
	"net/http"
	"net/url"

	"meridian/admin/api"
)

// Steering describes the automatic steering of a profile, or of all if profile is empty.
func (c *Client) Steering(ctx context.Context, profile string) (api.Steering, error) {
	return get[api.Steering](ctx, c, "/v1/steering", queryOf("profile", profile))
}

// PatchSteering stops or resumes the automatic steering of a profile, or of all if profile is empty.
func (c *Client) PatchSteering(
	ctx context.Context, profile string, p api.SteeringPatch, t api.ChangeOptions,
) (api.Change, error) {
	path := "/v1/steering"
	if profile != "" {
		path += "/" + url.PathEscape(profile)
	}
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, path, p, t)
}

// ReportLoad reports on a DNS-only location. It is safe to repeat.
func (c *Client) ReportLoad(ctx context.Context, profile, location string, report api.LoadReport) (api.AcceptedLoad, error) {
	path := "/v1/steering/" + url.PathEscape(profile) + "/reports/" + url.PathEscape(location)
	return doJSON[api.AcceptedLoad](ctx, c, call{method: http.MethodPut, path: path, body: report})
}
