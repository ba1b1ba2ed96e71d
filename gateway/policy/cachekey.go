package policy

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
)

// documentDigest returns a function that hashes a document and its fragments. The hash is
// computed on first use, because most documents cache nothing and their fragments may be large.
func documentDigest(document *source, fragments map[string]*element) func() string {
	digest := digestWith(func() string { return "" }, document.text)
	for _, name := range slices.Sorted(maps.Keys(fragments)) {
		if e := fragments[name]; e != nil {
			digest = digestWith(digest, e.src.text)
		}
	}
	return digest
}

func digestWith(digest func() string, text string) func() string {
	return sync.OnceValue(func() string {
		sum := sha256.Sum256([]byte(digest() + text))
		return string(sum[:])
	})
}

// usualPartitionLength is enough for the partition of a request with a few credentials.
const usualPartitionLength = 24

// cacheRequest describes the request to the cache. Its partition covers the policies, the
// destination and the user, except for the query and which subscription it has. personal
// reports whether the client sent any credentials.
// It includes the operation, the location, and the client certificate that a policy has selected for the
// backend.
func (r *run) cacheRequest() (out cache.Request, personal bool) {
	x, req := r.x, r.x.Request.HTTP
	out = cache.Request{
		API: x.API.ID, Method: req.Method, URL: x.Request.Original, Header: req.Header,
		HasBody: req.ContentLength != 0, Authorized: x.ClientHeader["Authorization"] != nil,
		Partition: append(make([]string, 0, usualPartitionLength),
			x.Deployment.ServiceName, x.Deployment.Region, x.API.ServiceURL, x.Operation.ID, x.Target.Backend,
			x.Request.Original.Scheme, req.Header.Get("X-Forwarded-Host"), req.Host, req.URL.EscapedPath(),
		),
	}
	for _, t := range r.p.levels {
		out.Partition = append(out.Partition, t.digest())
	}
	if r.token != nil { // wherever in the request it came from
		out.Partition, personal = append(out.Partition, "token", r.token.Text), true
	}
	if x.Subscription != nil { // subscriptions may share responses, but not with anonymous requests
		out.Partition, personal = append(out.Partition, "subscribed"), true
	}
	if origin := x.Origins[strings.ToLower(cmp.Or(x.Target.Backend, x.APIBackend))]; origin != "" && x.Target.URL == nil {
		out.Partition = append(out.Partition, "origin", origin)
	}
	if x.Target.URL != nil {
		out.Partition = append(out.Partition, "target", x.Target.URL.String())
	}
	if x.BackendCertificate != nil {
		out.Partition = append(out.Partition, "backend certificate", x.BackendCertificate.String())
	}
	if req.TLS != nil && len(req.TLS.PeerCertificates) > 0 {
		out.Partition, personal = append(out.Partition, "client certificate", string(req.TLS.PeerCertificates[0].Raw)), true
	}
	personal = r.addHeaders(&out) || personal
	return out, personal
}

// unchangedHeader is not a valid header value.
const unchangedHeader = "\x00"

// keyHeader is a header of the cache key, with its values before and after the policies.
type keyHeader struct {
	name           string
	received, sent []string
}

// addHeaders adds the headers that separate users to the partition, in the order of their names. It
// reports whether the client sent a credential in one of them.
func (r *run) addHeaders(out *cache.Request) (personal bool) {
	selected := make([]keyHeader, 0, 8)
	readsAny := r.p.variesBy(expr.RequestHeaders)
	consider := func(name string, received, sent []string) {
		read := readsAny && r.p.variesBy(expr.RequestHeaders+"."+name)
		if !read {
			received, sent = r.withoutSubscriptionKey(name, received), r.withoutSubscriptionKey(name, sent)
		}
		if separatesUsers(name, received, sent, read) {
			selected = append(selected, keyHeader{name, received, sent})
		}
	}
	added := len(out.Header) // becomes the number of headers that only the backend receives
	for name, received := range r.x.ClientHeader {
		sent, kept := out.Header[name]
		if kept {
			added--
		}
		consider(name, received, sent)
	}
	if added > 0 {
		for name, sent := range out.Header {
			if _, received := r.x.ClientHeader[name]; !received {
				consider(name, nil, sent)
			}
		}
	}
	slices.SortFunc(selected, func(a, b keyHeader) int { return strings.Compare(a.name, b.name) })
	for _, h := range selected {
		received, sent := strings.Join(h.received, "\n"), strings.Join(h.sent, "\n")
		if sent == received { // cookies are too long to hash twice
			sent = unchangedHeader
		}
		out.Partition = append(out.Partition, h.name, received, sent)
		personal = personal || h.received != nil && cache.IsCredential(h.name, h.received)
	}
	return personal
}

// separatesUsers reports whether a header belongs in the cache key, given its values before
// and after the policies, and whether they read it.
// A credential belongs there even if a policy has removed it. If a policy computes a header's name or uses the
// whole collection, all headers count as read, unless it only logs or counts them.
func separatesUsers(name string, received, sent []string, read bool) bool {
	switch {
	case received == nil && sent == nil:
		return false
	case cache.IsCredential(name, received):
		return true
	}
	changed := sent != nil && !slices.Equal(received, sent)
	return (changed || read) && !cache.IsTracing(name)
}

// variesBy reports whether a part of context may identify the user. That is assumed if it can
// affect the response, or if any policy singles it out, for example as the key of a limit.
func (p *Program) variesBy(path string) bool { return p.inputs.Includes(path) || p.reads.Names(path) }

// addInputs adds what the policies read, apart from headers, to the key of a response that is
// stored after they have processed it. It reports whether that identifies the caller.
// That covers query parameters, template parameters and the client's address, unless they are read only in
// on-error or for traces, logs, metrics, limits and one-way requests.
func (r *run) addInputs(out *cache.Request) (personal bool) {
	p, req := r.p, r.x.Request
	if r.x.Subscription != nil && slices.ContainsFunc([]string{"context.Subscription", "context.User", "context.Product"}, p.variesBy) {
		out.Partition, personal = append(out.Partition, r.subscriptionPartition()), true
	}
	if p.inputs.Includes("context.Request.IpAddress") {
		out.Partition, personal = append(out.Partition, "address", req.Client.String()), true
	}
	if p.inputs.Includes("context.Request.MatchedParameters") { // they can come from the query
		for _, name := range slices.Sorted(maps.Keys(req.Matched)) {
			out.Partition = append(out.Partition, name, req.Matched[name])
		}
	}
	if body, buffered := req.Received(); buffered && p.inputs.Includes(expr.RequestBody) { // a policy may have consumed it
		out.Partition, out.HasBody = append(out.Partition, "body", string(body)), out.HasBody || body == nil
	}
	out.Partition = append(out.Partition, p.queryInputs(req.Original), p.queryInputs(req.HTTP.URL))
	return personal
}

// queryInputs returns the query parameters that can affect a response through the policies.
func (p *Program) queryInputs(u *url.URL) string {
	return strings.Join(slices.DeleteFunc(strings.Split(u.RawQuery, "&"), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		name, err := url.QueryUnescape(name)
		return err == nil && !p.inputs.Includes(expr.RequestQuery+"."+name)
	}), "&")
}

// subscriptionPartition identifies the request's subscription. Its name is not enough, because
// it can be given to another consumer after the subscription has been deleted.
func (r *run) subscriptionPartition() string {
	s := r.x.Subscription
	return "subscription " + s.ID + " " + s.CreatedDate.UTC().Format(time.RFC3339Nano)
}

// withoutSubscriptionKey returns nil if values is just the request's verified subscription
// key, which the elements account for themselves.
// It is not applied to a header that a policy reads, so subscriptions then never share responses.
func (r *run) withoutSubscriptionKey(name string, values []string) []string {
	if s := r.x.Subscription; s != nil && s.Key != "" && len(values) == 1 && values[0] == s.Key && strings.Contains(strings.ToLower(name), "key") {
		return nil
	}
	return values
}
