package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

type healthInput struct {
	Profile  string `query:"profile" maxLength:"253" doc:"Only targets of this profile"`
	Location string `query:"location" maxLength:"255" doc:"Only targets in this location, by id or name"`
	Verdict  string `query:"verdict" enum:"unchecked,up,down" doc:"Only targets with this verdict"`
	Limit    int    `query:"limit" default:"1000" minimum:"1" maximum:"10000" doc:"Most targets to list"`
}

// matches reports whether a target fits the filter.
func (in *healthInput) matches(t *api.TargetHealth) bool {
	return (in.Profile == "" || in.Profile == t.Profile) &&
		(in.Location == "" || in.Location == t.Location) &&
		(in.Verdict == "" || in.Verdict == t.Verdict)
}

// TargetPath names a target.
type TargetPath struct {
	Target string `path:"target" minLength:"1" maxLength:"255" doc:"Id of a target, percent-encoded (a slash is %2F)" example:"shop%2Fus"`
}

func (r *routes) addHealth() {
	prober := source{"prober", r.sources.Health != nil}
	add(r, spec{
		method: http.MethodGet, path: "/v1/health", id: "listHealth", summary: "Health of everything that is probed", needs: prober,
		detail: "Verdict, reason, last probe and the timeline of the last change, for each target.",
	}, r.health)
	add(r, spec{
		method: http.MethodPost, path: "/v1/health/{target}/probe", id: "probeTarget", summary: "Probe now", role: api.Operator, needs: prober,
		detail: "Probes a target once from this node and describes request, TLS, answer and timings. Verdicts do not move by it.",
	}, r.probe)
	add(r, spec{
		method: http.MethodPost, path: "/v1/health/{target}/release", id: "releaseTarget", summary: "Let a target come back", role: api.Operator, needs: prober,
		detail: "Lifts failback: manual and hold-down from a target that is down: it comes back at once if its last probes succeeded, else with the probe that makes it so. " +
			"Holds until the target goes down again, and for this node's prober. A target that is not down stays as it is.",
	}, func(ctx context.Context, in *TargetPath) (api.Released, error) {
		return r.sources.Health.Release(ctx, in.Target)
	})
}

func (r *routes) health(ctx context.Context, in *healthInput) (api.Health, error) {
	h, err := r.sources.Health.Health(ctx)
	if err != nil {
		return api.Health{}, err
	}
	if in.Location != "" {
		in.Location = r.locationID(in.Location)
	}
	h.Targets, h.Total = listed(h.Targets, in.Limit, in.matches)
	return h, nil
}

func (r *routes) probe(ctx context.Context, in *TargetPath) (api.ProbeReport, error) {
	select {
	case r.probes <- struct{}{}:
		defer func() { <-r.probes }()
		return r.sources.Health.Probe(ctx, in.Target)
	default:
		return api.ProbeReport{}, api.Errorf(api.Busy, "%d probes on demand are running, no more are taken now", cap(r.probes))
	}
}

type matrixInput struct {
	Conclusion string `query:"conclusion" enum:"target_down,path_broken,unknown" doc:"Only targets with this conclusion"`
	Limit      int    `query:"limit" default:"1000" minimum:"1" maximum:"10000" doc:"Most targets to list"`
}

func (r *routes) addMatrix() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/health/matrix", id: "getHealthMatrix", summary: "What every observer says of every target", needs: source{"observers", r.sources.Matrix != nil},
		detail: "Rows and columns tell a target that is down from a path that is broken, and from an observer that is cut off.",
	}, r.matrix)
}

func (r *routes) matrix(ctx context.Context, in *matrixInput) (api.Matrix, error) {
	m, err := r.sources.Matrix.Matrix(ctx)
	if err != nil {
		return api.Matrix{}, err
	}
	m.Targets, m.Total = listed(m.Targets, in.Limit, func(t *api.MatrixTarget) bool {
		return in.Conclusion == "" || in.Conclusion == t.Conclusion
	})
	return m, nil
}

// listed returns the first matching entries of a list, and how many match in
// all.
func listed[T any](all []T, limit int, wanted func(*T) bool) (first []T, total int) {
	for i := range all {
		if !wanted(&all[i]) {
			continue
		}
		if total++; total <= limit {
			first = append(first, all[i])
		}
	}
	return first, total
}
