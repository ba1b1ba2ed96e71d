package admin

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
)

// Ownership describes the owners of objects in the active plan.
type Ownership interface {
	// Owns reports whether an object, such as "backend/pay-us", belongs only to the profiles.
	Owns(profiles []string, object string) bool
	// ProfileName returns the canonical name of a profile, which need not exist.
	ProfileName(text string) string
}

// limitedExtension is the OpenAPI extension that holds an operation's limitedAccess.
const limitedExtension = "x-meridian-limited-token"

// limitedAccess says how a token that is limited to profiles may use an operation. The zero
// value means denied.
type limitedAccess string

const (
	denied           limitedAccess = "denied"
	allowed          limitedAccess = "allowed"            // the operation does not concern any profile
	filtered         limitedAccess = "filtered"           // the handler leaves out the objects of others
	checked          limitedAccess = "checked"            // the handler requires ownership of the objects in the request
	checkedOnPrimary limitedAccess = "checked on primary" // the source passes Terms.Profiles to the primary
)

const ownerPrefix = "owner of "

// ownerOf requires ownership of the object that a path parameter names, as in "profile/{name}".
func ownerOf(template string) limitedAccess { return limitedAccess(ownerPrefix + template) }

// profiles returns the profiles that the caller is limited to.
func (p Principal) profiles() []string { return splitList(p.Profiles) }

// splitList splits a list of a Principal. It returns nil if the list is empty.
func splitList(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, " ")
}

func isLimited(ctx context.Context) bool { return PrincipalOf(ctx).Profiles != "" }

// checkLimited enforces the limitedAccess of an operation before its body is read.
func (r *routes) checkLimited(c huma.Context) error {
	access, _ := c.Operation().Extensions[limitedExtension].(limitedAccess)
	if template, ok := strings.CutPrefix(string(access), ownerPrefix); ok {
		kind, parameter, _ := strings.Cut(template, "/")
		return r.mustOwn(c.Context(), kind+"/"+c.Param(strings.Trim(parameter, "{}")))
	}
	if slices.Contains([]limitedAccess{allowed, filtered, checked, checkedOnPrimary}, access) {
		return nil
	}
	return mustBeUnrestricted(c.Context(), "this request")
}

// filterMetrics gives a limited caller only the series of its own objects.
func (r *routes) filterMetrics(o Options) http.HandlerFunc {
	all, scrapes := metricsHandler(o, o.Gatherer), newSlots(maxScrapes, "concurrent requests for metrics")
	return func(w http.ResponseWriter, req *http.Request) {
		ctx := req.Context()
		if !isLimited(ctx) {
			all.ServeHTTP(w, req)
			return
		}
		release, err := scrapes.take(PrincipalOf(ctx))
		if err != nil {
			writeFault(w, api.Busy, err.Error())
			return
		}
		defer release()
		own := func() ([]*dto.MetricFamily, error) { return r.gatherOwn(ctx, o.Gatherer) }
		metricsHandler(o, prometheus.GathererFunc(own)).ServeHTTP(w, req)
	}
}

func (r *routes) gatherOwn(ctx context.Context, all prometheus.Gatherer) ([]*dto.MetricFamily, error) {
	families, err := all.Gather()
	labels := map[string]string{}
	for _, f := range families {
		f.Metric = slices.DeleteFunc(f.Metric, func(m *dto.Metric) bool {
			clear(labels)
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			return !r.ownsSeries(ctx, labels)
		})
	}
	return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.GetMetric()) == 0 }), err
}

// ownsSeries reports whether the labels name at least one object, and the caller owns all that they name.
func (r *routes) ownsSeries(ctx context.Context, labels map[string]string) (named bool) {
	for _, kind := range []string{"profile", "api", "backend", "pool", "target"} {
		if name := labels[kind]; name != "" {
			if !r.owns(ctx, kind+"/"+name) {
				return false
			}
			named = true
		}
	}
	return named
}

// owns reports whether the caller is unrestricted or owns an object.
func (r *routes) owns(ctx context.Context, object string) bool {
	if !isLimited(ctx) {
		return true
	}
	if id, isDrill := strings.CutPrefix(object, "drill/"); isDrill {
		object = "profile/" + r.profileOfDrill(ctx, id)
	}
	return r.sources.Owners.Owns(PrincipalOf(ctx).profiles(), object)
}

// profileOfDrill returns "" if a drill is unknown or covers a whole location.
func (r *routes) profileOfDrill(ctx context.Context, id string) string {
	all, _ := r.sources.Reports.Drills(ctx, math.MaxInt)
	if i := slices.IndexFunc(all.Drills, func(d api.Drill) bool { return d.ID == id }); i >= 0 {
		return all.Drills[i].Profile
	}
	return ""
}

func (r *routes) mustOwn(ctx context.Context, object string) error {
	if r.owns(ctx, object) {
		return nil
	}
	return mustBeUnrestricted(ctx, fmt.Sprintf("access to %q", shown(object)))
}

// mustBeUnrestricted refuses an action if the caller is limited to profiles.
func mustBeUnrestricted(ctx context.Context, action string) error {
	if !isLimited(ctx) {
		return nil
	}
	v := visitOf(ctx)
	v.refused = api.NotPermitted
	return api.Errorf(api.NotPermitted, "%s is limited to %s, which does not permit %s", v.principal.Name, strings.Join(v.principal.profiles(), ", "), action)
}

// checkBypass lets a limited token skip only the safety checks that protect its own objects.
func checkBypass(ctx context.Context, rules []string) error {
	for _, rule := range rules {
		if check, _ := catalogue.CheckOf(rule); !check.ForTeams {
			return mustBeUnrestricted(ctx, "skipping the safety check "+rule)
		}
	}
	return nil
}

// mustOwnProfile refuses a request for another's profile, or for all if name is empty.
func (r *routes) mustOwnProfile(ctx context.Context, name string) error {
	if name == "" {
		return mustBeUnrestricted(ctx, "a request for all profiles; name one with --profile")
	}
	return r.mustOwn(ctx, "profile/"+name)
}

func (r *routes) authorizeDrill(ctx context.Context, o *api.DrillOrder) error {
	if o.Force {
		return mustBeUnrestricted(ctx, "forcing a drill")
	}
	if o.Playbook != "" {
		return mustBeUnrestricted(ctx, "running a playbook")
	}
	for _, s := range slices.Concat(o.Block, o.Abort) {
		if err := r.authorizeSignal(ctx, &s); err != nil {
			return err
		}
	}
	return r.mustOwnProfile(ctx, o.Profile)
}

// authorizeSignal lets a limited caller read only the series of its own objects. Hiding the value
// would not be enough, because a few thresholds reveal it.
func (r *routes) authorizeSignal(ctx context.Context, s *api.DrillSignal) error {
	if s.URL != "" {
		return mustBeUnrestricted(ctx, "signals with a URL") // the node would call any backend
	}
	_, labels, _ := drill.ParseMetric(s.Metric) // an invalid query has no labels
	if r.ownsSeries(ctx, labels) {
		return nil
	}
	return mustBeUnrestricted(ctx, fmt.Sprintf(
		"reading the metric %q; select only the token's own objects with the label profile, api, backend, pool or target", shown(s.Metric)))
}

func (r *routes) authorizeScenario(ctx context.Context, s *api.Scenario) error {
	if s.Plan != nil {
		return mustBeUnrestricted(ctx, "simulating a plan")
	}
	for _, e := range s.Endpoints {
		if err := r.mustOwnProfile(ctx, e.Profile); err != nil {
			return err
		}
	}
	if s.Profile == "" && len(s.Disable)+len(s.Enable)+len(s.Down) == 0 {
		return nil
	}
	return r.mustOwnProfile(ctx, s.Profile)
}
