package admin

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"meridian/admin/api"
	"meridian/routing"
)

type planVersionInput struct {
	Version string `query:"version" maxLength:"64" doc:"Version, as term.seq.hash12 or just the sequence number. The default is the active plan" example:"41"`
}

type planDiffInput struct {
	From string `query:"from" maxLength:"64" doc:"Older version to compare. The default is the version before the one given in to"`
	To   string `query:"to" maxLength:"64" doc:"Newer version to compare. The default is the active plan"`
}

type putPlanInput struct {
	MutationParams
	IfMatch string `header:"If-Match" maxLength:"128" doc:"ETag of the plan that this one is based on. The request fails with 412 if another plan is active" example:"\"1.42.0123456789ab\""`
	Body    api.PlanOrder
}

// tagged is a response whose ETag is the plan version.
type tagged[T any] struct {
	ETag string `header:"ETag" doc:"Version of the plan"`
	Body T
}

func (r *routes) addPlan() {
	plan, past := r.sources.Plan, r.sources.PlanHistory
	serve(r, spec{
		method: http.MethodGet, path: "/v1/plan", id: "getPlan", summary: "Get the active plan, the primary and each node's version",
	}, func(ctx context.Context, _ *struct{}) (*tagged[api.PlanState], error) {
		p, err := plan.Plan(ctx)
		return &tagged[api.PlanState]{ETag: etag(&p.Version), Body: p}, err
	})
	serve(r, spec{
		method: http.MethodGet, path: "/v1/plan/document", id: "getPlanDocument", summary: "Get the service document and files of a plan", role: api.Operator,
	}, func(ctx context.Context, in *planVersionInput) (*tagged[api.Bundle], error) {
		b, err := past.PlanDocument(ctx, in.Version)
		return &tagged[api.Bundle]{ETag: etag(b.Version), Body: b}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/plan/history", id: "listPlans", summary: "List all plan versions, newest first",
		limited: filtered,
	}, func(ctx context.Context, in *limitInput) (api.PlanHistory, error) {
		all, err := past.PlanHistory(ctx, in.Limit+1, PrincipalOf(ctx).profiles())
		all, page := firstPage(all, in.Limit)
		return api.PlanHistory{Plans: all, Page: page}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/plan/diff", id: "diffPlans", summary: "Compare two plans and their DNS answers", role: api.Operator,
	}, func(ctx context.Context, in *planDiffInput) (api.PlanDiff, error) {
		return past.PlanDiff(ctx, in.From, in.To)
	})
	add(r, spec{
		method: http.MethodPost, path: "/v1/plan/check", id: "checkPlan", summary: "Validate a plan on all reachable nodes", role: api.Operator, large: true,
		limited: checked, preview: true,
		detail: "Returns the plan's errors, the safety checks that would hold it, " +
			"the overrides that would take precedence over its settings, and the changes to DNS answers. Nothing is applied.",
	}, func(ctx context.Context, in *struct{ Body api.Bundle }) (api.PlanCheck, error) {
		return plan.CheckPlan(ctx, in.Body, limitsOf(ctx))
	})
	add(r, spec{
		method: http.MethodPost, path: "/v1/plan/compare", id: "compareDocument", summary: "Compare a document with the active plan",
		role: api.Operator, large: true, limited: checked, preview: true,
		detail: "Returns what applying the document would change, and who has changed what outside it. Nothing is applied.",
	}, func(ctx context.Context, in *struct{ Body api.Bundle }) (api.DocumentDiff, error) {
		return plan.CompareDocument(ctx, in.Body, limitsOf(ctx))
	})
	r.addPlanWrites()
}

func (r *routes) addPlanWrites() {
	writer := r.sources.PlanEdit
	order(r, spec{
		method: http.MethodPut, path: "/v1/plan", id: "putPlan", summary: "Apply a service document or the file of a team",
		role: api.Admin, dryRunRole: api.Operator, large: true, oftenSmall: true, limited: checkedOnPrimary,
		detail: "Applies what has changed in the document since its source last sent one, " +
			"and fails with 409 if others have changed the same object. Any node accepts the request and forwards it to the primary. " +
			"Every reachable node compiles the plan first, and the plan is held if one of them rejects it. " +
			"Overrides are not affected. A dry run requires only the operator role.",
	}, func(in *putPlanInput) ordered[api.Change] {
		return ordered[api.Change]{"plan", in.Body.Reason, in.Body.Bypass, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			version, err := parseIfMatch(in.IfMatch)
			if err != nil {
				return api.Change{}, err
			}
			return writer.PutPlan(ctx, in.Body.Plan, version, t)
		}}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/plan/rollback", id: "rollBackPlan", summary: "Roll back to an earlier plan", role: api.Admin,
		limited: checkedOnPrimary,
	}, func(in *orderOf[api.RollbackOrder]) ordered[api.Change] {
		b := in.Body
		return ordered[api.Change]{"plan", b.Reason, b.Bypass, withArg(writer.RollbackPlan, b.To)}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/plan/undo", id: "undoChange", summary: "Revert one change of the plan", role: api.Admin,
		limited: checkedOnPrimary, detail: "Keeps later changes, and fails with 409 if they depend on this one.",
	}, func(in *orderOf[api.UndoRequest]) ordered[api.Change] {
		b := in.Body
		return ordered[api.Change]{"plan", b.Reason, b.Bypass, withArg(writer.UndoChange, b.Change)}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/plan/dismiss", id: "dismissPlan", summary: "Stop reporting a superseded plan", role: api.Admin,
		detail: "Keeps the current plan under a new version and ends the problem plan_superseded on all nodes. The superseded plan stays in the history.",
	}, func(in *orderOf[api.DismissRequest]) ordered[api.Change] {
		b := in.Body
		return ordered[api.Change]{"plan", b.Reason, nil, withArg(writer.DismissPlan, b.Version)}
	})
}

// limitsOf returns the caller and the limits of its token, for a request that changes nothing.
func limitsOf(ctx context.Context) api.ChangeOptions {
	p := PrincipalOf(ctx)
	return api.ChangeOptions{By: p.Name, Profiles: p.profiles(), AllowedAddresses: splitList(p.AllowedAddresses)}
}

func etag(v *api.PlanVersion) string {
	if v == nil || v.Text == "" {
		return ""
	}
	return `"` + v.Text + `"`
}

// parseIfMatch parses a single strong ETag and returns its version. It returns "" if
// the header is empty or "*".
func parseIfMatch(header string) (string, error) {
	if header == "" || header == "*" {
		return "", nil
	}
	version, found := strings.CutPrefix(header, `"`)
	version, closed := strings.CutSuffix(version, `"`)
	if !found || !closed || version == "" || strings.Contains(version, `"`) {
		return "", api.Errorf(api.Invalid, `If-Match %.140q: must be * or one ETag from GET /v1/plan, such as "1.42.0123456789ab"`, header)
	}
	return version, nil
}

type removeLocationInput struct {
	MutationParams
	ReasonInput
	LocationPath
	Now bool `query:"now" doc:"Remove the location without waiting for its traffic to stop"`
}

func (r *routes) addPlanEdits() {
	writer := r.sources.PlanEdit
	order(r, spec{
		method: http.MethodPost, path: "/v1/locations", id: "addLocation", summary: "Add a location to the plan", role: api.Admin,
		detail: "The location starts disabled unless disableGateway is false.",
	}, func(in *orderOf[api.LocationOrder]) ordered[api.Change] {
		b := in.Body
		id := cmp.Or(b.ID, string(routing.ParseLocationName(b.Name)))
		return ordered[api.Change]{"location/" + id, b.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			if id == "" || strings.TrimSpace(b.Name) != b.Name {
				return api.Change{}, api.Errorf(api.Invalid, "name %q: must have no leading or trailing spaces, and needs an id if it contains no letters or digits", b.Name)
			}
			if (b.Latitude == nil) != (b.Longitude == nil) {
				return api.Change{}, api.Errorf(api.Invalid, "latitude and longitude must be set together")
			}
			if b.Disabled == nil {
				b.Disabled = new(true)
			}
			return writer.EditPlan(ctx, api.PlanEdit{Add: &b}, "", t)
		}}
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/locations/{id}", id: "removeLocation", summary: "Remove a location from the plan", role: api.Admin,
		detail: "Disables the location, waits until it no longer receives traffic, and then deletes it. Its nodes become unassigned.",
	}, func(in *removeLocationInput) ordered[api.Change] {
		id := r.sources.Names.LocationID(in.ID)
		do := withArgs(writer.EditPlan, api.PlanEdit{Remove: id, Now: in.Now}, "")
		return ordered[api.Change]{"location/" + id, in.Reason, in.Bypass, do}
	})
	order(r, spec{
		method: http.MethodPut, path: "/v1/locations/{id}/sku", id: "scaleLocation", summary: "Set the expected number of nodes in a location", role: api.Admin,
	}, func(in *locationInput[api.Sku]) ordered[api.Change] {
		id := r.sources.Names.LocationID(in.ID)
		do := withArgs(writer.EditPlan, api.PlanEdit{Scale: id, To: in.Body.Capacity}, "")
		return ordered[api.Change]{"location/" + id, in.Body.Reason, nil, do}
	})
}

// fewPlans limits how many plans are in memory concurrently. It runs before the request
// body is read.
func (r *routes) fewPlans(ctx huma.Context, next func(huma.Context)) {
	release, err := r.plans.take(PrincipalOf(ctx.Context()))
	if err != nil {
		_, w := humago.Unwrap(ctx)
		writeFault(w, api.Busy, err.Error())
		return
	}
	defer release()
	next(ctx)
}

// fewPlansIfLarge is fewPlans for operations that many may call. Only large bodies
// count towards the limit, so that small requests cannot block a plan from being applied.
func (r *routes) fewPlansIfLarge(ctx huma.Context, next func(huma.Context)) {
	req, w := humago.Unwrap(ctx)
	head, err := io.ReadAll(io.LimitReader(req.Body, r.limits.Body+1))
	req.Body = io.NopCloser(io.MultiReader(bytes.NewReader(head), req.Body))
	switch {
	case err != nil:
		writeFault(w, api.Invalid, "reading the body: "+err.Error())
	case int64(len(head)) <= r.limits.Body:
		next(ctx)
	case !visitOf(ctx.Context()).principal.Role.Allows(api.Operator):
		writeFault(w, api.TooLarge, fmt.Sprintf("a request body larger than %d bytes requires the operator role", r.limits.Body))
	default:
		r.fewPlans(ctx, next)
	}
}
