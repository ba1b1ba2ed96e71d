package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"meridian/admin/api"
)

// DrillPath names a drill.
type DrillPath struct {
	ID string `path:"id" minLength:"1" maxLength:"128"`
}

type getDrillInput struct {
	DrillPath
	PeerTimeout
}

type abortDrillInput struct {
	MutationParams
	DrillPath
	Body *api.Reason
}

type drillReportInput struct {
	DrillPath
	Format string `query:"format" default:"json" enum:"json,markdown,html"`
}

func reportResponses() map[string]*huma.Response {
	text := &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString}}
	return map[string]*huma.Response{"200": {Description: "The report", Content: map[string]*huma.MediaType{
		"application/json": {Schema: &huma.Schema{Type: huma.TypeObject}}, "text/markdown": text, "text/html": text,
	}}}
}

func (r *routes) addDrills() {
	drills := r.sources.Drills
	order(r, spec{
		method: http.MethodPost, path: "/v1/drills", id: "startDrill", summary: "Start a drill", role: api.Operator,
		limited: checked,
		detail:  "Takes a location out of service for a limited time and measures the effect. The response includes the findings of the checks that run first. If a check fails, the status is 409 unless force is set. If receiving locations are scaled first, the call waits up to timeout for their gateways. With dryRun, only the checks run.",
	}, func(in *orderOf[api.DrillOrder]) ordered[api.Change] {
		in.Body.Location = r.sources.Names.LocationID(in.Body.Location)
		target := "location/" + in.Body.Location
		if in.Body.Playbook != "" {
			target = "playbook/" + in.Body.Playbook
		}
		return ordered[api.Change]{target, in.Body.Reason, in.Body.Bypass, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			if err := cmp.Or(r.authorizeDrill(ctx, &in.Body), checkDrill(&in.Body)); err != nil {
				return api.Change{}, err
			}
			return drills.StartDrill(ctx, in.Body, t)
		}}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/drills/{id}/abort", id: "abortDrill", summary: "Abort a drill", role: api.Operator,
		limited: ownerOf("drill/{id}"),
		detail:  "Any node accepts the request.",
	}, func(in *abortDrillInput) ordered[api.Change] {
		return ordered[api.Change]{"drill/" + in.ID, orNone(in.Body).Reason, nil, withArg(drills.AbortDrill, in.ID)}
	})
	r.addPlaybooks()
	r.addReports()
}

type failOverInput struct {
	MutationParams
	Name string `path:"name" minLength:"1" maxLength:"63"`
	Body *api.FailoverOrder
}

type continueDrillInput struct {
	MutationParams
	DrillPath
	Body api.DrillContinuation
}

func (r *routes) addPlaybooks() {
	playbooks := r.sources.Playbooks
	order(r, spec{
		method: http.MethodPost, path: "/v1/playbooks/{name}/failover", id: "failOver", role: api.Operator,
		summary: "Run a playbook in a real loss",
		detail: "Starts the steps, and disables the location after them. The response names the run, which is listed " +
			"with the drills. With dryRun, the findings say what would fail now.",
	}, func(in *failOverInput) ordered[api.Change] {
		o := orNone(in.Body)
		do := withArgs(playbooks.FailOver, in.Name, r.sources.Names.LocationID(o.Location))
		return ordered[api.Change]{"playbook/" + in.Name, o.Reason, o.Bypass, do}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/drills/{id}/continue", id: "continueDrill", role: api.Operator,
		summary: "Continue the run of a playbook", detail: "The node that accepts the request executes the next steps.",
	}, func(in *continueDrillInput) ordered[api.Change] {
		return ordered[api.Change]{"drill/" + in.ID, in.Body.Reason, in.Body.Bypass, withArgs(playbooks.ContinueDrill, in.ID, in.Body)}
	})
}

func (r *routes) addReports() {
	reports := r.sources.Reports
	add(r, spec{
		method: http.MethodGet, path: "/v1/drills", id: "listDrills", summary: "List drills, newest first, and drill schedules",
		limited: filtered,
	}, func(ctx context.Context, in *limitInput) (api.Drills, error) { return r.ownDrills(ctx, in.Limit) })
	add(r, spec{
		method: http.MethodGet, path: "/v1/drills/{id}", id: "getDrill", summary: "Get a drill and its traffic over time",
		limited: ownerOf("drill/{id}"),
	}, func(ctx context.Context, in *getDrillInput) (api.Drill, error) {
		ctx, cancel := in.limit(ctx)
		defer cancel()
		return reports.Drill(ctx, in.ID)
	})
	serve(r, spec{
		method: http.MethodGet, path: "/v1/drills/{id}/report", id: "getDrillReport", summary: "Get the report of a drill",
		limited:   ownerOf("drill/{id}"),
		responses: reportResponses(),
	}, func(ctx context.Context, in *drillReportInput) (*rawAnswer, error) {
		d, err := reports.DrillReport(ctx, in.ID, in.Format, r.visibleEvents(ctx))
		return &rawAnswer{ContentType: d.ContentType, Body: d.Body}, err
	})
}

// checkDrill validates a request to start a drill.
func checkDrill(o *api.DrillOrder) error {
	if err := checkDrillSubject(o); err != nil {
		return err
	}
	if o.Share != "" {
		if _, err := api.ParseShare(o.Share); err != nil {
			return api.Errorf(api.Invalid, "%v", err)
		}
	}
	for _, list := range [2][]api.DrillSignal{o.Block, o.Abort} {
		for i := range list {
			if err := checkSignal(&list[i]); err != nil {
				return api.Errorf(api.Invalid, "signal %q: %v", list[i].Name, err)
			}
		}
	}
	return nil
}

func checkDrillSubject(o *api.DrillOrder) error {
	switch {
	case o.Playbook != "" && (o.For+o.Share+o.Profile != "" || cmp.Or(o.Mode, "drain") != "drain"):
		return api.Errorf(api.Invalid, "playbook cannot be used with for, share, profile or a mode other than drain")
	case o.Playbook != "":
		return nil
	case o.Location == "" || o.For == "":
		return api.Errorf(api.Invalid, "location and for are required, unless playbook is set")
	}
	_, err := parseLease(o.For)
	return err
}

func checkSignal(s *api.DrillSignal) error {
	switch {
	case (s.URL == "") == (s.Metric == ""):
		return fmt.Errorf("must have either url or metric, but not both")
	case s.Metric != "" && (s.Op == "" || s.Limit == nil):
		return fmt.Errorf("metric %q requires op and threshold", s.Metric)
	case s.Every == "":
		return nil
	}
	_, err := api.ParseDuration(s.Every)
	return err
}
