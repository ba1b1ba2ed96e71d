package policy

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/gateway/policy/cache"
)

// documentKey is what a document contributes to the keys of cached responses. It is
// computed on first use.
type documentKey struct {
	texts   []string // of the document and its fragments
	once    sync.Once
	digest  string
	headers map[string]bool // request headers that the document reads or checks by name

	readsSubscription bool // the document reads the subscription, its owner or its product
}

func newDocumentKey(document *source, fragments map[string]*element) *documentKey {
	k := &documentKey{texts: []string{document.text}}
	for _, name := range slices.Sorted(maps.Keys(fragments)) {
		if e := fragments[name]; e != nil {
			k.texts = append(k.texts, e.src.text)
		}
	}
	return k
}

func (k *documentKey) compute() {
	names := regexp.MustCompile(`(?:Request\s*\??\.\s*Headers\s*\??(?:\.\s*\w+\s*\(|\[)|<check-header\b[^<]*?\sname\s*=|\sheader-name\s*=)\s*(?:["']|&quot;)([\w.-]+)`)
	subscription := regexp.MustCompile(`context\s*\??\.\s*(Subscription|User|Product)\b`)
	hash := sha256.New()
	k.headers = map[string]bool{}
	for _, text := range k.texts {
		fmt.Fprintln(hash, len(text), text)
		k.readsSubscription = k.readsSubscription || subscription.MatchString(text)
		for _, match := range names.FindAllStringSubmatch(text, -1) {
			k.headers[http.CanonicalHeaderKey(match[1])] = true
		}
	}
	k.digest = string(hash.Sum(nil))
}

// cacheRequest describes the request to the cache. Its partition covers the policies, the
// destination and the user, except for the query and which subscription it has. personal
// reports whether the client sent any credentials.
func (r *run) cacheRequest() (out cache.Request, personal bool) {
	x, req := r.x, r.x.Request.HTTP
	out = cache.Request{
		API: x.API.ID, Method: req.Method, URL: x.Request.Original, Header: req.Header.Clone(),
		HasBody: req.ContentLength != 0, Authorized: x.ClientHeader["Authorization"] != nil,
		Partition: []string{
			x.Deployment.ServiceName, x.Deployment.Region, x.API.ServiceURL, x.Operation.ID, x.Target.Backend,
			x.Request.Original.Scheme, req.Header.Get("X-Forwarded-Host"), req.Host, req.URL.EscapedPath(),
		},
	}
	for _, t := range r.p.levels {
		t.cacheKey.once.Do(t.cacheKey.compute)
		out.Partition = append(out.Partition, t.cacheKey.digest)
	}
	if r.token != nil { // wherever in the request it came from
		out.Partition, personal = append(out.Partition, "token", r.token.Text), true
	}
	if x.Subscription != nil { // subscriptions may share responses, but not with anonymous requests
		out.Partition, personal = append(out.Partition, "subscribed"), true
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
	names := slices.AppendSeq(slices.Collect(maps.Keys(x.ClientHeader)), maps.Keys(req.Header))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if received, sent := r.withoutSubscriptionKey(name, x.ClientHeader[name]), r.withoutSubscriptionKey(name, req.Header[name]); r.separatesUsers(name, received, sent) {
			out.Partition = append(out.Partition, name, strings.Join(received, "\n"), strings.Join(sent, "\n"))
			personal = personal || received != nil && cache.IsCredential(name, received)
		}
	}
	return out, personal
}

// separatesUsers reports whether a header belongs in the cache key, given its values before
// and after the policies.
func (r *run) separatesUsers(name string, received, sent []string) bool {
	switch {
	case received == nil && sent == nil:
		return false
	case cache.IsCredential(name, received):
		return true
	case cache.IsTracing(name):
		return false
	}
	return sent != nil && !slices.Equal(received, sent) || r.readsHeader(name)
}

// readsHeader reports whether any of the documents reads or checks a request header by name.
func (r *run) readsHeader(name string) bool {
	return slices.ContainsFunc(r.p.levels, func(t *Tree) bool { return t.cacheKey.headers[name] })
}

// subscriptionPartition identifies the request's subscription. Its name is not enough, because
// it can be given to another consumer after the subscription has been deleted.
func (r *run) subscriptionPartition() string {
	s := r.x.Subscription
	return "subscription " + s.ID + " " + s.CreatedDate.UTC().Format(time.RFC3339Nano)
}

// withoutSubscriptionKey returns nil if values is just the request's verified subscription
// key, which the elements account for themselves, and no policy reads that header.
func (r *run) withoutSubscriptionKey(name string, values []string) []string {
	if s := r.x.Subscription; s != nil && s.Key != "" && len(values) == 1 && values[0] == s.Key && strings.Contains(strings.ToLower(name), "key") && !r.readsHeader(name) {
		return nil
	}
	return values
}
