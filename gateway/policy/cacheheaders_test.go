package policy

import (
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
)

// naiveKeyHeaders is the obvious version of run.addHeaders.
func naiveKeyHeaders(r *run, h http.Header) (partition []string, personal bool) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.x.ClientHeader)), maps.Keys(h))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		received, sent := r.x.ClientHeader[name], h[name]
		read := r.p.variesBy(expr.RequestHeaders + "." + name)
		if !read {
			received, sent = r.withoutSubscriptionKey(name, received), r.withoutSubscriptionKey(name, sent)
		}
		switch {
		case received == nil && sent == nil:
		case cache.IsCredential(name, received),
			!cache.IsTracing(name) && (read || sent != nil && !slices.Equal(received, sent)):
			partition = append(partition, name, strings.Join(received, "\n"), strings.Join(sent, "\n"))
			if last := len(partition) - 1; partition[last] == partition[last-1] {
				partition[last] = unchangedHeader
			}
			personal = personal || received != nil && cache.IsCredential(name, received)
		}
	}
	return partition, personal
}

func TestCacheKeyHeadersMatchNaiveVersion(t *testing.T) {
	names := strings.Fields("Accept Authorization Cookie Traceparent User-Agent X-Api-Key X-Request-Id " +
		"X-User-Request-Id X-Who X-Who.A x-who")
	values := [][]string{nil, {}, {""}, {"1"}, {"2"}, {"1", "2"}, {"subscription"}, {"Bearer 1"}}
	paths := []string{"context", "context.request.url", expr.RequestHeaders}
	for _, name := range names {
		paths = append(paths, expr.RequestHeaders+"."+name)
	}
	random := rand.New(rand.NewPCG(1, 2))
	change := func(h http.Header, times int) http.Header {
		for range random.IntN(times) {
			h[names[random.IntN(len(names))]] = values[random.IntN(len(values))]
			if random.IntN(3) == 0 {
				delete(h, names[random.IntN(len(names))])
			}
		}
		return h
	}
	for range 20_000 {
		r := &run{p: &Program{}, x: &Exchange{ClientHeader: change(http.Header{}, 20)}}
		for range random.IntN(3) {
			path := paths[random.IntN(len(paths))]
			if r.p.reads.Add(path); random.IntN(2) == 0 {
				r.p.inputs.Add(path)
			}
		}
		if random.IntN(2) == 0 {
			r.x.Subscription = &expr.Subscription{Key: "subscription"}
		}
		got := cache.Request{Header: change(r.x.ClientHeader.Clone(), 4)}
		want, wantPersonal := naiveKeyHeaders(r, got.Header)
		if personal := r.addHeaders(&got); personal != wantPersonal || !slices.Equal(got.Partition, want) {
			t.Fatalf("received %q, sent %q, reads %q: got %q, %t; want %q, %t",
				r.x.ClientHeader, got.Header, r.p.reads, got.Partition, personal, want, wantPersonal)
		}
	}
}
