package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/subscription"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
)

// TestLawClosed generates pairs of plans, and sends requests through the pipelines of both. The second plan must
// be held exactly if it serves a request that the first refuses, also after an API has moved.
func TestLawClosed(t *testing.T) {
	seeds := uint64(400)
	if testing.Short() {
		seeds = 80
	}
	dir, keys, outcomes := t.TempDir(), closedKeys(), map[bool]int{}
	for name, text := range closedPolicies() {
		if err := os.WriteFile(filepath.Join(dir, name+".xml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n := startNode(t, dir, document("192.0.2.1"), func(o *Options) {
		o.Subscriptions, o.HasDefaultBackend = func() *subscription.Index { return keys }, true
	})
	for seed := range seeds {
		first, second := closedPair(seed)
		before, after := compileClosed(t, dir, first), compileClosed(t, dir, second)
		if before == nil || after == nil {
			continue
		}
		confirmed := fmt.Sprintf("safety: {allowOpening: %q}\n", n.activeVersion())
		n.mustLoad(t, first+confirmed)
		n.writeFile(t, second)
		_, err := n.Loader.Reload(t.Context())
		plan, _ := errors.AsType[*HeldPlan](err)
		held := plan.isHeldBy(catalogue.CheckProtection)
		opened := cmp.Or(firstOpened(t, before, after, keys), firstOpenedByMove(t, before, after, keys))
		if outcomes[held]++; held != (opened != "") {
			t.Errorf("seed %d: got %v, but the first request that is let in is %q\n%s\n%s", seed, err, opened, first, second)
		}
	}
	if least := int(seeds / 10); outcomes[true] < least || outcomes[false] < least {
		t.Errorf("%d plans were held and %d were not, want at least %d of each", outcomes[true], outcomes[false], least)
	}
}

func closedPolicies() map[string]string {
	const header = `<check-header name="X-Pass" failed-check-httpcode="401" failed-check-error-message="no" ignore-case="false">`
	const one, refuse = `<address>10.0.0.1</address>`, `<return-response><set-status code="403" /></return-response>`
	inbound := func(steps string) string { return "<policies><inbound><base />" + steps + "</inbound></policies>" }
	return map[string]string{
		"allow1":   inbound(`<ip-filter action="allow">` + one + `</ip-filter>`),
		"allow2":   inbound(`<ip-filter action="allow"><address-range from="10.0.0.1" to="10.0.0.2" /></ip-filter>`),
		"forbid":   inbound(`<ip-filter action="forbid"><address>10.0.0.3</address></ip-filter>`),
		"pass1":    inbound(header + `<value>1</value></check-header>`),
		"pass2":    inbound(header + `<value>2</value><value>1</value></check-header>`),
		"blocked":  inbound(`<choose><when condition="@(context.Request.Headers.ContainsKey("X-Bot"))">` + refuse + `</when></choose>`),
		"refuse":   inbound(refuse),
		"outbound": `<policies><outbound><base /><set-header name="X-Team"><value>shop</value></set-header></outbound></policies>`,
	}
}

// closedKeys has one subscription for each scope, whose key is that scope.
func closedKeys() *subscription.Index {
	var all []*subscription.Subscription
	for _, scope := range []subscription.Scope{"/apis/a0", "/apis/a1", "/products/p0", "/products/p1"} {
		one := &subscription.Subscription{Name: string(scope), State: subscription.Active}
		one.Scope.Value, one.Primary.Value = scope, subscription.HashOf(string(scope))
		all = append(all, one)
	}
	return subscription.NewIndex(all)
}

// closedPair returns two documents that differ in a few choices. They may be invalid.
func closedPair(seed uint64) (first, second string) {
	r := rand.New(rand.NewPCG(seed, 91))
	choices := make([]int, 50)
	for i := range choices {
		choices[i] = r.IntN(1000)
	}
	first = closedDocument(choices)
	for second = first; second == first || r.IntN(3) == 0; second = closedDocument(choices) {
		choices[r.IntN(len(choices))] = r.IntN(1000)
	}
	return first, second
}

func closedDocument(choices []int) string {
	pick := func(options ...string) string {
		chosen := options[choices[0]%len(options)]
		choices = choices[1:]
		return chosen
	}
	policies := func() string {
		file := pick("allow1", "allow2", "forbid", "pass1", "pass2", "blocked", "refuse", "outbound", "", "", "", "", "", "")
		skips := pick("", "", "", ", skipEnclosing: true")
		if file == "" {
			return "policies: null"
		}
		return "policies: {file: " + file + ".xml" + skips + "}"
	}
	var text strings.Builder
	text.WriteString(document("192.0.2.1") + policies() + "\napis:\n")
	for i := range 3 {
		api := fmt.Sprintf("- {name: a%d, hosts: [%s], path: %s, subscriptionRequired: %s, %s", i,
			pick("", "", "a.w.test", "'*.w.test'"), pick("/", "/a", "/a/a"), pick("false", "false", "true"), policies())
		operation := func(name string) string {
			template := pick("/*", "/a", "/{x}", "/a/*", "/{x}/a", "/a{x}", "/{x}?q=1")
			return fmt.Sprintf("{name: %s, method: '%s', urlTemplate: '%s', %s}", name, pick("*", "GET"), template, policies())
		}
		api += pick("", ", operations: ["+operation("o0")+", "+operation("o1")+"]") + "}\n"
		if i == 2 {
			api = pick(api, "")
		}
		text.WriteString(api)
	}
	fmt.Fprintf(&text, "products:\n- {name: p0, apis: [%s], subscriptionRequired: %s, %s}\n- {name: p1, apis: [%s]}\n",
		pick("", "a0", "a1", "a0, a1"), pick("true", "true", "false"), policies(), pick("", "a0", "a1"))
	return strings.NewReplacer(", policies: null", "", "policies: null\n", "").Replace(text.String())
}

// compileClosed returns nil if the document is invalid.
func compileClosed(t *testing.T, dir, text string) *configs.Service {
	b, err := configs.NewBundle("f", []byte(text), func(name string) ([]byte, error) { return os.ReadFile(filepath.Join(dir, name)) })
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	s, _ := b.Compile(configs.Options{})
	return s
}

// firstOpened returns a request that before refuses and after serves, or "".
func firstOpened(t *testing.T, before, after *configs.Service, keys *subscription.Index) string {
	was, is := startPipeline(t, before, keys), startPipeline(t, after, keys)
	defer was.Shutdown(t.Context())
	defer is.Shutdown(t.Context())
	for _, target := range closedTargets() {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if opened := firstOpenedAt(was, is, method, target); opened != "" {
				return opened
			}
		}
	}
	return ""
}

// firstOpenedByMove is firstOpened for each API that has moved, as if it had stayed and were the only one.
func firstOpenedByMove(t *testing.T, before, after *configs.Service, keys *subscription.Index) (opened string) {
	for i := range min(len(before.APIs), len(after.APIs)) {
		was, is := *before, *after
		was.APIs, is.APIs = before.APIs[i:i+1], slices.Clone(after.APIs[i:i+1])
		if a, b := &was.APIs[0], &is.APIs[0]; opened == "" && (a.Path != b.Path || !slices.Equal(a.Hosts, b.Hosts)) {
			b.Path, b.Hosts = a.Path, a.Hosts
			opened = firstOpened(t, &was, &is, keys)
		}
	}
	return opened
}

func closedTargets() (out []string) {
	paths := []string{""}
	for i := 0; strings.Count(paths[i], "/") < 5; i++ {
		paths = append(paths, paths[i]+"/a", paths[i]+"/z")
		if !strings.Contains(paths[i], "z") {
			out = append(out, paths[i]+"/az", paths[i]+"/az/a", paths[i]+"/a?q=1", paths[i]+"/z?q=1", paths[i]+"/az?q=1")
		}
	}
	paths = slices.DeleteFunc(append(paths, out...), func(p string) bool { return strings.Count(p, "z") > 3 })
	out = nil
	for _, host := range []string{"a.w.test", "z.w.test", "other.test"} {
		for _, path := range paths {
			out = append(out, "http://"+host+path)
		}
	}
	return out
}

// firstOpenedAt tries the callers that fail one check, or have one key.
func firstOpenedAt(was, is *pipeline.Pipeline, method, target string) string {
	for _, key := range []string{"", "/apis/a0", "/apis/a1", "/products/p0", "/products/p1"} {
		for _, c := range []struct{ address, pass, bot string }{
			{"1", "1", ""}, {"2", "1", ""}, {"3", "1", ""}, {"4", "1", ""}, {"1", "2", ""}, {"1", "3", ""}, {"1", "1", "X-Bot"},
		} {
			status := func(p *pipeline.Pipeline) int {
				ctx := context.WithValue(context.Background(), clientKey{}, netip.MustParseAddr("10.0.0."+c.address))
				r, _ := http.NewRequestWithContext(ctx, method, target, http.NoBody)
				r.Header = http.Header{subscription.DefaultHeader: {key}, "X-Pass": {c.pass}, "X" + c.bot[min(1, len(c.bot)):]: {"1"}}
				res, err := p.RoundTrip(r)
				if err != nil {
					return 0
				}
				res.Body.Close()
				return res.StatusCode
			}
			if got := status(was); (got == http.StatusUnauthorized || got == http.StatusForbidden) && status(is) == http.StatusOK {
				return fmt.Sprintf("%s %s with the key %s from %+v", method, target, key, c)
			}
		}
	}
	return ""
}

type clientKey struct{}

// workingBackend responds to every request with status 200.
type workingBackend struct{}

func (workingBackend) RoundTrip(*http.Request) (*http.Response, error) {
	return httptest.NewRecorder().Result(), nil
}

func startPipeline(t *testing.T, s *configs.Service, keys *subscription.Index) *pipeline.Pipeline {
	p, err := pipeline.New(pipeline.Options{
		Limiter: &limit.Limiter{}, Subscriptions: func() *subscription.Index { return keys },
		Backends: backend.Options{Transport: func(backend.TransportOptions) http.RoundTripper { return workingBackend{} }},
		Arrival: func(ctx context.Context) pipeline.Arrival {
			return pipeline.Arrival{Client: ctx.Value(clientKey{}).(netip.Addr), Scheme: "http"}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	node := &nodefile.Node{Gateway: &nodefile.Gateway{Backend: &url.URL{Scheme: "http", Host: "198.51.100.9"}}}
	if err := p.Apply(snapshot.PipelineOf(s, node)); err != nil {
		t.Fatal(err)
	}
	return p
}
