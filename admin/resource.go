package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"meridian/admin/api"
)

// ResourceStore reads and changes single resources of the plan. parent is empty for kinds that have none.
type ResourceStore interface {
	Resources(ctx context.Context, kind, parent string) ([]api.Resource, error)
	Resource(ctx context.Context, kind, name string) (api.Resource, error)
	EditResources(ctx context.Context, e api.ResourceEdit, t api.ChangeOptions) (api.Change, error)
}

// ParentPath holds the parent of a nested resource. This and the following input types are
// exported because huma ignores unexported fields.
type ParentPath struct {
	Parent string `path:"parent" maxLength:"255" pattern:"^[^/]+$" doc:"Name of the profile or pool"`
}

// ResourcePath holds the name of a resource.
type ResourcePath struct {
	Name string `path:"name" minLength:"1" maxLength:"1024" doc:"Name of the resource. For a record set, it is NAME:TYPE"`
}

// ResourceWrite holds the parameters for changing a resource.
type ResourceWrite struct {
	MutationParams
	ReasonInput
	ResourcePath
	IfMatch string `header:"If-Match" maxLength:"128" doc:"ETag that the resource must have, or * if it only has to exist. Otherwise the request fails with 412"`
}

// ResourcePut holds the parameters for creating or replacing a resource.
type ResourcePut struct {
	ResourceWrite
	IfNoneMatch string `header:"If-None-Match" enum:"*" doc:"With *, the request fails with 412 if the resource exists"`
	Body        map[string]any
}

type nestedGet struct {
	ParentPath
	ResourcePath
}

type nestedPut struct {
	ParentPath
	ResourcePut
}

type nestedDelete struct {
	ParentPath
	ResourceWrite
}

type resourceResponse struct {
	ETag string `header:"ETag" doc:"Hash of this resource and the files that it names"`
	Body map[string]any
}

type editInput struct {
	MutationParams
	ReasonInput
	Body api.ResourceEdit
}

func (r *routes) addResources() {
	for _, kind := range api.ResourceKinds() {
		resourceRoutes{r, kind}.register()
	}
	order(r, spec{
		method: http.MethodPost, path: "/v1/plan/edit", id: "editPlan", summary: "Change several resources of the plan together",
		role: api.Admin, dryRunRole: api.Operator, limited: checkedOnPrimary, large: true, oftenSmall: true,
		detail: "The primary applies all changes to the newest plan, or none of them. Concurrent edits wait for each other.",
	}, func(in *editInput) ordered[api.Change] {
		target := "plan"
		if changes := in.Body.Changes; len(changes) == 1 {
			target = changes[0].Kind + "/" + changes[0].Name
		}
		return ordered[api.Change]{target, in.Reason, in.Bypass, withArg(r.sources.Resources.EditResources, in.Body)}
	})
}

// resourceRoutes serves one kind of resource.
type resourceRoutes struct {
	*routes
	kind api.ResourceKind
}

func (r resourceRoutes) register() {
	k := r.kind
	describe := func(method, verb, summary string, limited limitedAccess) spec {
		s := spec{
			method: method, path: "/v1/plan/" + k.Path + "/{name}", id: verb + "Plan" + strings.ToUpper(k.Name[:1]) + k.Name[1:],
			summary: summary + " in the plan", role: api.Operator, limited: limited,
		}
		if method != http.MethodGet {
			s.role, s.dryRunRole = api.Admin, api.Operator
		}
		return s
	}
	list := describe(http.MethodGet, "list", "List the "+k.Noun+"s", filtered)
	list.path, list.id = "/v1/plan/"+k.Path, list.id+"s"
	get := describe(http.MethodGet, "get", "Get one "+k.Noun, checked)
	put := describe(http.MethodPut, "put", "Create or replace one "+k.Noun, checkedOnPrimary)
	put.detail = "The body has the keys of the service document, and may omit the name. The response has the new ETag."
	remove := describe(http.MethodDelete, "delete", "Delete one "+k.Noun, checkedOnPrimary)
	if k.Parent == "" {
		add(r.routes, list, func(ctx context.Context, _ *struct{}) (api.Resources, error) { return r.list(ctx, "") })
		serve(r.routes, get, func(ctx context.Context, in *ResourcePath) (*resourceResponse, error) { return r.get(ctx, in.Name) })
		order(r.routes, put, func(in *ResourcePut) ordered[api.Change] { return r.put(in.Name, in) })
		order(r.routes, remove, func(in *ResourceWrite) ordered[api.Change] { return r.write(api.ActionDelete, in.Name, nil, in) })
		return
	}
	list.limited = ownerOf(k.Parent + "/{parent}")
	add(r.routes, list, func(ctx context.Context, in *ParentPath) (api.Resources, error) { return r.list(ctx, in.Parent) })
	serve(r.routes, get, func(ctx context.Context, in *nestedGet) (*resourceResponse, error) {
		return r.get(ctx, in.Parent+"/"+in.Name)
	})
	order(r.routes, put, func(in *nestedPut) ordered[api.Change] { return r.put(in.Parent+"/"+in.Name, &in.ResourcePut) })
	order(r.routes, remove, func(in *nestedDelete) ordered[api.Change] {
		return r.write(api.ActionDelete, in.Parent+"/"+in.Name, nil, &in.ResourceWrite)
	})
}

// object returns the object whose owner may read a resource.
func (r resourceRoutes) object(name string) string {
	if parent, _, _ := strings.Cut(name, "/"); r.kind.Parent != "" {
		return r.kind.Parent + "/" + parent
	}
	return r.kind.Name + "/" + name
}

func (r resourceRoutes) list(ctx context.Context, parent string) (api.Resources, error) {
	all, err := r.sources.Resources.Resources(ctx, r.kind.Name, parent)
	return api.Resources{Resources: slices.DeleteFunc(all, func(x api.Resource) bool { return !r.owns(ctx, r.object(x.Name)) })}, err
}

func (r resourceRoutes) get(ctx context.Context, name string) (*resourceResponse, error) {
	if err := r.mustOwn(ctx, r.object(name)); err != nil {
		return nil, err
	}
	found, err := r.sources.Resources.Resource(ctx, r.kind.Name, name)
	return &resourceResponse{ETag: `"` + found.ETag + `"`, Body: found.Value}, err
}

func (r resourceRoutes) put(name string, in *ResourcePut) ordered[api.Change] {
	action := api.ActionPut
	if in.IfNoneMatch != "" {
		action = api.ActionCreate
	}
	return r.write(action, name, in.Body, &in.ResourceWrite)
}

func (r resourceRoutes) write(action, name string, value map[string]any, in *ResourceWrite) ordered[api.Change] {
	return ordered[api.Change]{r.kind.Name + "/" + name, in.Reason, in.Bypass, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
		tag, err := parseIfMatch(in.IfMatch)
		if err != nil {
			return api.Change{}, api.Errorf(api.Invalid, "If-Match %.140q: must be * or the ETag of the %s, in double quotes", in.IfMatch, r.kind.Noun)
		}
		if in.IfMatch == "*" {
			tag = "*"
		}
		change := api.ResourceChange{Action: action, Kind: r.kind.Name, Name: name, IfMatch: tag, Value: value}
		return r.sources.Resources.EditResources(ctx, api.ResourceEdit{Changes: []api.ResourceChange{change}}, t)
	}}
}
