package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"meridian/admin/api"
)

func collectionPath(kind, parent string) string {
	return "/v1/plan/" + strings.Replace(api.ResourceKindOf(kind).Path, "{parent}", url.PathEscape(parent), 1)
}

// Resources lists the resources of a kind. parent is empty for kinds that have none.
func (c *Client) Resources(ctx context.Context, kind, parent string) (api.Resources, error) {
	return get[api.Resources](ctx, c, collectionPath(kind, parent), nil)
}

// Resource returns the keys of one resource.
func (c *Client) Resource(ctx context.Context, kind, parent, name string) (map[string]any, error) {
	return get[map[string]any](ctx, c, collectionPath(kind, parent)+"/"+url.PathEscape(name), nil)
}

// TaggedResource returns one resource of a kind that has no parent, with its ETag.
func (c *Client) TaggedResource(ctx context.Context, kind, name string) (api.Resource, error) {
	body, header, err := c.doRaw(ctx, call{method: http.MethodGet, path: collectionPath(kind, "") + "/" + url.PathEscape(name)})
	if err != nil {
		return api.Resource{}, err
	}
	// A proxy that compresses responses marks their ETags as weak.
	out := api.Resource{Name: name, ETag: strings.Trim(strings.TrimPrefix(header.Get("ETag"), "W/"), `"`)}
	if err := json.Unmarshal(body, &out.Value); err != nil {
		return api.Resource{}, fmt.Errorf("reading %s %q: %w", kind, name, err)
	}
	if out.ETag == "" {
		return api.Resource{}, fmt.Errorf("reading %s %q: the response has no ETag header", kind, name)
	}
	return out, nil
}

// EditResources has the primary apply changes to the newest plan.
func (c *Client) EditResources(ctx context.Context, e api.ResourceEdit, t api.ChangeOptions) (api.Change, error) {
	query := queryOf("bypass", strings.Join(t.Bypass, ","), "reason", t.Reason)
	return mutate[api.Change](ctx, c, call{method: http.MethodPost, path: "/v1/plan/edit", query: query, body: e}, t)
}
