package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

// SteeringSource describes automatic steering, and accepts reports for it.
type SteeringSource interface {
	// Steering covers all profiles if profile is empty.
	Steering(ctx context.Context, profile string) (api.Steering, error)
	ReportLoad(profile, location string, report api.LoadReport) (api.AcceptedLoad, error)
}

// reportLoad is an operation that is repeated constantly, so it is audited only if it is denied.
// It still counts towards the rate limit for changes.
const reportLoad = "reportLoad"

type steeringInput struct {
	Profile string `query:"profile" maxLength:"255" doc:"Show only this profile" example:"contoso"`
}

type loadReportInput struct {
	Profile  string `path:"profile" maxLength:"255" doc:"Name of the profile" example:"contoso"`
	Location string `path:"location" maxLength:"255" doc:"Name or ID of the location" example:"westeurope"`
	Body     api.LoadReport
}

func (r *routes) addSteering() {
	r.addSteeringStop()
	add(r, spec{
		method: http.MethodGet, path: "/v1/steering", id: "getSteering", summary: "Get the measurements and decisions of automatic steering",
		limited: filtered,
	}, func(ctx context.Context, in *steeringInput) (api.Steering, error) {
		if in.Profile != "" {
			if err := r.mustOwnProfile(ctx, in.Profile); err != nil {
				return api.Steering{}, err
			}
		}
		out, err := r.sources.Steering.Steering(ctx, in.Profile)
		out.Services = owned(ctx, r, out.Services, func(s *api.SteeredService) string { return "profile/" + s.Profile })
		return out, err
	})
	add(r, spec{
		method: http.MethodPut, path: "/v1/steering/{profile}/reports/{location}", id: reportLoad, summary: "Report the load or errors of a DNS-only location",
		detail: "Replaces the previous report, and expires after a minute. Any node accepts it. Only denied reports are written to the audit log.",
		role:   api.Operator, limited: ownerOf("profile/{profile}"),
	}, func(_ context.Context, in *loadReportInput) (api.AcceptedLoad, error) {
		if in.Body == (api.LoadReport{}) {
			return api.AcceptedLoad{}, api.Errorf(api.Invalid, "at least one of load, errors and rps is required")
		}
		return r.sources.Steering.ReportLoad(in.Profile, r.sources.Names.LocationID(in.Location), in.Body)
	})
}

func (r *routes) addSteeringStop() {
	const effect = "Any node accepts the request. While steering is stopped, it only observes. " +
		"Health checks and other overrides still apply. "
	order(r, spec{
		method: http.MethodPatch, path: "/v1/steering", id: "patchSteering", role: api.Operator,
		summary: "Stop or resume automatic steering for all profiles",
		detail:  effect + "Resuming does not affect profiles that were stopped on their own.",
	}, func(in *orderOf[api.SteeringPatch]) ordered[api.Change] { return r.setSteering("service", in.Body) })
	order(r, spec{
		method: http.MethodPatch, path: "/v1/steering/{profile}", id: "patchProfileSteering", role: api.Operator,
		limited: ownerOf("profile/{profile}"),
		summary: "Stop or resume automatic steering for one profile",
		detail:  effect + "A profile that is resumed stays stopped while steering is stopped for all profiles.",
	}, func(in *profileChangeInput[api.SteeringPatch]) ordered[api.Change] {
		return r.setSteering("profileSteering/"+in.Profile, in.Body)
	})
}

func (r *routes) setSteering(object string, b api.SteeringPatch) ordered[api.Change] {
	s := setting{object: object, property: "steeringStopped", lease: b.For}
	if b.Stopped {
		s.value = new("true")
	}
	return r.set(s, b.Reason, b.Bypass)
}
