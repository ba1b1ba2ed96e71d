package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

func (r *routes) addForecasts() {
	add(r, spec{
		method: http.MethodPost, path: "/v1/simulate", id: "simulate", summary: "Simulate the effect of a change on clients", role: api.Viewer, large: true,
		limited: checked, preview: true,
		detail: "Returns where clients would be sent, their round-trip times, and which locations would exceed their capacity. Nothing is changed. Simulating a plan requires the operator role.",
	}, func(ctx context.Context, in *struct{ Body api.Scenario }) (api.Forecast, error) {
		if err := r.authorizeScenario(ctx, &in.Body); err != nil {
			return api.Forecast{}, err
		}
		in.Body.Only = PrincipalOf(ctx).profiles()
		if in.Body.Plan != nil { // compiling a plan requires the same role as checking one
			if f := refusal(visitOf(ctx), api.Operator); f != nil {
				return api.Forecast{}, api.Errorf(f.Code, "plan: %s", f.Detail)
			}
		}
		for _, names := range [][]string{in.Body.Disable, in.Body.Enable, in.Body.Down} {
			for i := range names {
				names[i] = r.sources.Names.LocationID(names[i])
			}
		}
		return r.sources.Forecasts.Forecast(ctx, in.Body)
	})
}
