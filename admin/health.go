package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

type healthInput struct {
	Profile  string `query:"profile" maxLength:"253" doc:"Return only targets of this profile"`
	Location string `query:"location" maxLength:"255" doc:"Return only targets in this location, given by ID or name"`
	Verdict  string `query:"verdict" enum:"unchecked,up,down" doc:"Return only targets with this health status"`
	OptionalLimit
}

// matches reports whether a target fits the filter.
func (in *healthInput) matches(t *api.TargetHealth) bool {
	return (in.Profile == "" || in.Profile == t.Profile) &&
		(in.Location == "" || in.Location == t.Location) &&
		(in.Verdict == "" || in.Verdict == t.Verdict)
}

// TargetPath names a target.
type TargetPath struct {
	Target string `path:"target" minLength:"1" maxLength:"255" doc:"ID of a target, percent-encoded (a slash is %2F)" example:"shop%2Fus"`
}

func (r *routes) addHealth() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/health", id: "listHealth", summary: "List the health of all probed targets",
		limited: filtered,
		detail:  "Returns each target's health status, the reason for it, the last probe and the timeline of the last change.",
	}, r.health)
	add(r, spec{
		method: http.MethodPost, path: "/v1/health/{target}/probe", id: "probeTarget", summary: "Probe a target now", role: api.Operator,
		detail: "Probes a target once from this node and returns the request, the TLS details, the response and the timings. The result does not affect the health status.",
	}, r.probe)
	add(r, spec{
		method: http.MethodPost, path: "/v1/health/{target}/release", id: "releaseTarget", summary: "Release a target that is held down", role: api.Operator,
		limited: ownerOf("target/{target}"),
		detail: "Ends manual failback or hold-down for a target that is down. If its last probes succeeded, it is up immediately. Otherwise it is up as soon as they do. " +
			"The release applies to this node's prober until the target goes down again. It has no effect on a target that is not down.",
	}, func(ctx context.Context, in *TargetPath) (api.Released, error) {
		if r.sources.Health == nil {
			return api.Released{}, unsupported("prober")
		}
		return r.sources.Health.Release(ctx, in.Target)
	})
}

func (r *routes) health(ctx context.Context, in *healthInput) (api.Health, error) {
	if r.sources.Health == nil {
		return api.Health{}, unsupported("prober")
	}
	h, err := r.sources.Health.Health(ctx)
	if err != nil {
		return api.Health{}, err
	}
	if in.Location != "" {
		in.Location = r.sources.Names.LocationID(in.Location)
	}
	h.Targets = owned(ctx, r, h.Targets, func(v *api.TargetHealth) string { return "target/" + v.ID })
	h.Targets, h.Total = listed(h.Targets, in.Limit, in.matches)
	return h, nil
}

func (r *routes) probe(ctx context.Context, in *TargetPath) (api.ProbeReport, error) {
	if r.sources.Health == nil {
		return api.ProbeReport{}, unsupported("prober")
	}
	select {
	case r.probes <- struct{}{}:
		defer func() { <-r.probes }()
		return r.sources.Health.Probe(ctx, in.Target)
	default:
		return api.ProbeReport{}, api.Errorf(api.Busy, "the limit of %d concurrent on-demand probes has been reached", cap(r.probes))
	}
}

type matrixInput struct {
	Conclusion string `query:"conclusion" enum:"target_down,path_broken,unknown" doc:"Return only targets with this conclusion"`
	OptionalLimit
}

func (r *routes) addMatrix() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/health/matrix", id: "getHealthMatrix", summary: "Get each location's probe results for each target",
		limited: filtered,
		detail:  "The matrix distinguishes a target that is down from a broken network path and from a location that is cut off.",
	}, r.matrix)
}

func (r *routes) matrix(ctx context.Context, in *matrixInput) (api.Matrix, error) {
	m, err := r.sources.Matrix.Matrix(ctx)
	if err != nil {
		return api.Matrix{}, err
	}
	m.Targets = owned(ctx, r, m.Targets, func(v *api.MatrixTarget) string { return "target/" + v.ID })
	m.Targets, m.Total = listed(m.Targets, in.Limit, func(t *api.MatrixTarget) bool {
		return in.Conclusion == "" || in.Conclusion == t.Conclusion
	})
	return m, nil
}
