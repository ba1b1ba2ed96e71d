package policy

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
)

// cacheLookupKind is <cache-lookup>.
// Unlike <http-cache>, it neither revalidates responses nor coalesces concurrent misses.
func cacheLookupKind() kind {
	return kind{
		name: "cache-lookup", in: in(inbound), content: elements,
		attributes: []attr{
			{name: "vary-by-developer", code: true, want: wantBool},
			{name: "vary-by-developer-groups", code: true, want: wantBool},
			{name: "downstream-caching-type", code: true, want: wantChoice, choices: []string{"none", "private", "public"}},
			{name: "must-revalidate", code: true, want: wantBool},
			{name: "allow-private-response-caching", code: true, want: wantBool},
			cachingTypeAttr(),
		},
		compile: compileCacheLookup,
	}
}

type cacheLookup struct {
	t          terms
	headers    []*term
	parameters []*term
}

// lookupState is what <cache-lookup> passes on to the rest of the request.
type lookupState struct {
	tx             *cache.Transaction // nil if there is nothing to store
	allowPrivate   bool
	downstream     string
	mustRevalidate bool

	bases       []string // addresses of the <base> elements that are running; see stepAddress
	resumeAfter []string // after a hit, the addresses of the <cache-store> and of the <base> elements that lead to it
}

func compileCacheLookup(c *compiler, e *element, t terms) runner {
	o, ok := &cacheLookup{t: t}, c.only(e, "vary-by-header", "vary-by-query-parameter")
	for _, child := range e.children {
		value := c.value(child, attr{name: child.name, code: true, want: wantName})
		ok = c.known(child, nil) && value != nil && ok
		if child.name == "vary-by-header" {
			o.headers = append(o.headers, value)
		} else {
			o.parameters = append(o.parameters, value)
		}
	}
	if !ok {
		return nil
	}
	return o.run
}

func (o *cacheLookup) run(ctx context.Context, r *run) error {
	r.cacheLookup = nil
	store := r.resultStore(ctx, o.t)
	if store == nil {
		return nil
	}
	request, personal := o.request(r)
	allowPrivate := o.t["allow-private-response-caching"].isTrue(r, false)
	state := &lookupState{
		allowPrivate:   allowPrivate && request.Authorized,
		downstream:     o.t["downstream-caching-type"].choice(r, "none"),
		mustRevalidate: o.t["must-revalidate"].isTrue(r, true),
	}
	if personal && state.downstream == "public" { // other caches do not know what separates the users
		state.downstream = "private"
	}
	tx := store.Begin(request)
	r.afterResponse(func(context.Context) { r.x.Response.HTTP.Header.Add("Cache-Status", tx.Status()) })
	r.cacheLookup = state
	found, cacheable := tx.Lookup(ctx, allowPrivate)
	if cacheable {
		r.afterBody(func(int64) { tx.Close() })
	}
	switch {
	case found != nil:
		r.drop()
		r.x.Response, r.x.Unanswered, state.resumeAfter = &expr.Response{HTTP: found.Response}, false, strings.Fields(found.Tag)
		state.setCacheControl(found.Response.Header, found.Duration)
		r.noteCache("hit")
	case cacheable:
		state.tx = tx
		r.x.Request.HTTP.Header.Del("If-None-Match") // a 304 could not be stored
		r.x.Request.HTTP.Header.Del("If-Modified-Since")
		r.noteCache("miss")
	default:
		r.noteCache("the request is not cacheable")
	}
	return nil
}

// request is like run.cacheRequest, and adds what the element varies by.
func (o *cacheLookup) request(r *run) (out cache.Request, personal bool) {
	out, personal = r.cacheRequest()
	names, u := splitNames(r, o.parameters), *out.URL
	u.RawQuery = r.cachedQuery(u.RawQuery, names)
	out.URL = &u
	out.Partition = append(out.Partition, "cache-lookup", r.cachedQuery(r.x.Request.HTTP.URL.RawQuery, names))
	for _, name := range splitNames(r, o.headers) {
		out.Partition = append(out.Partition, name, strings.Join(out.Header.Values(name), "\n"), strings.Join(r.x.ClientHeader.Values(name), "\n"))
	}
	personal = r.addInputs(&out) || personal
	user := cmp.Or(r.x.User, &expr.User{})
	if s := r.x.Subscription; o.t["vary-by-developer"].isTrue(r, true) && s != nil {
		owner := "user " + user.ID
		if user.ID == "" {
			owner = r.subscriptionPartition()
		}
		out.Partition, personal = append(out.Partition, owner), true
	}
	if o.t["vary-by-developer-groups"].isTrue(r, false) {
		start := len(out.Partition)
		for _, g := range user.Groups {
			out.Partition, personal = append(out.Partition, "group "+g.ID), true
		}
		slices.Sort(out.Partition[start:])
	}
	return out, personal
}

// splitNames evaluates terms that each list one or more names, and returns them in lower case.
func splitNames(r *run, lists []*term) (names []string) {
	for _, t := range lists {
		names = append(names, strings.FieldsFunc(strings.ToLower(t.text(r)), func(c rune) bool { return c == ';' || c == ',' || c == ' ' })...)
	}
	return names
}

// cachedQuery returns the part of a query that belongs in the cache key: the named
// parameters (or all, if there are no names), credentials, and anything ambiguous.
func (r *run) cachedQuery(query string, names []string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(query, "&"), func(pair string) bool {
		parsed, err := url.ParseQuery(pair)
		for name, values := range parsed {
			if slices.Contains(names, strings.ToLower(name)) || r.withoutSubscriptionKey(name, values) != nil && (len(names) == 0 || cache.IsCredential(name, values)) {
				return false
			}
		}
		return err == nil
	}), "&")
}

// setCacheControl tells downstream caches what they may do with a cached response.
// The type none sends "no-store, no-cache", and private and public are sent with the duration as max-age. The
// type public has already become private if the request has a subscription key or other credentials.
func (s *lookupState) setCacheControl(h http.Header, duration time.Duration) {
	value := "no-store, no-cache"
	if s.downstream != "none" {
		value = s.downstream + ", max-age=" + strconv.Itoa(seconds(duration))
		if s.mustRevalidate {
			value += ", must-revalidate"
		}
	}
	h.Set("Cache-Control", value)
	h.Del("Expires")
	h.Del("Pragma")
}

// cacheStoreKind is <cache-store>.
func cacheStoreKind() kind {
	return kind{
		name: "cache-store", in: in(outbound),
		attributes: []attr{cacheDurationAttr(), {name: "cache-response", code: true, want: wantBool}},
		compile: func(_ *compiler, _ *element, t terms) runner {
			return func(ctx context.Context, r *run) error {
				if r.saveResponse(ctx, t) {
					r.noteCache("stored")
				} else {
					r.noteCache("not stored")
				}
				return nil
			}
		},
	}
}

func (r *run) saveResponse(ctx context.Context, t terms) bool {
	state, resp := r.cacheLookup, r.x.Response
	if state == nil || state.tx == nil {
		return false
	}
	tx := state.tx
	state.tx = nil
	o := cache.SaveOptions{
		Duration: time.Duration(t["duration"].number(r, 0)) * time.Second, Tag: r.stepAddress(r.step) + " " + strings.Join(state.bases, " "),
		AnyStatus: t["cache-response"].isTrue(r, false), AllowPrivate: state.allowPrivate,
	}
	if !tx.Save(ctx, resp.HTTP, o) {
		return false
	}
	resp.ReplayBuffered()
	state.setCacheControl(resp.HTTP.Header, o.Duration)
	return true
}

// stepAddress identifies a step of the current section among all documents of the program.
func (r *run) stepAddress(s *step) string { return strconv.Itoa(r.level) + "/" + s.path }

// skipsAfterHit reports whether steps are skipped because <cache-lookup> has found the
// response. As in API Management, processing resumes after the <cache-store> that stored it.
func (r *run) skipsAfterHit() bool {
	return r.cacheLookup != nil && len(r.cacheLookup.resumeAfter) > 0 && r.section != onError
}

// seekCacheStore handles a skipped step. If it contains the <cache-store>, that branch is
// entered without evaluating its condition again.
func (r *run) seekCacheStore(ctx context.Context, s *step) error {
	targets := r.cacheLookup.resumeAfter
	switch address := r.stepAddress(s); {
	case r.section != outbound:
		return nil
	case address == targets[0]:
		r.cacheLookup.resumeAfter = nil
		return nil
	case slices.Contains(targets, address):
		return r.part(ctx, r.level-1)
	}
	return r.steps(ctx, slices.DeleteFunc(slices.Clone(s.inner), func(inner step) bool {
		branch := path.Dir(r.stepAddress(&inner)) + "/"
		return !slices.ContainsFunc(targets, func(target string) bool { return strings.HasPrefix(target, branch) })
	}))
}
