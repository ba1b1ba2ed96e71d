package kube

import (
	"context"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// TestWatch plays scripted responses, and checks the requests and the updates. The token
// is rotated after every request.
func TestWatch(t *testing.T) {
	object := func(name, version string) string {
		return fmt.Sprintf(`{"metadata":{"name":%q,"resourceVersion":%q}}`, name, version)
	}
	event := func(kind, object string) string { return fmt.Sprintf(`{"type":%q,"object":%s}`+"\n", kind, object) }
	type step struct {
		version string // expected in the request; empty for a list
		status  int
		body    string
	}
	list := func(name, version string) step {
		return step{"", 200, fmt.Sprintf(`{"metadata":{"resourceVersion":%q},"items":[%s]}`, version, object(name, "1"))}
	}
	for name, c := range map[string]struct {
		steps []step
		want  []string
	}{
		"resumes from a bookmark": {[]step{
			list("b", "5"),
			{"5", 200, event("ADDED", object("a", "6")) + event("BOOKMARK", object("", "9"))},
			{"9", 200, event("DELETED", object("b", "10"))},
		}, []string{"[b]", "[a b]", "[a]"}},
		"410 event":    {[]step{list("a", "5"), {"5", 200, event("ERROR", `{"code":410}`)}, list("b", "8")}, []string{"[a]", "[b]"}},
		"410 response": {[]step{list("a", "5"), {"5", 410, ""}, list("b", "8")}, []string{"[a]", "[b]"}},
		"forbidden":    {[]step{{"", 403, `{"message":"no"}`}, list("a", "5")}, []string{`no; create a Role in namespace shop with the rule {apiGroups: [""], resources: [services]`, "[a]"}},
		"not a list":   {[]step{{"", 200, "{}"}}, []string{"not a Kubernetes list"}},
		"cut short":    {[]step{list("a", "5"), {"5", 200, `{"type":`}}, []string{"[a]", "reading an event"}},
		"large event":  {[]step{list("a", "5"), {"5", 200, strings.Repeat(" ", maxEventBytes+1)}}, []string{"[a]", "an event is larger"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pod := Pod{Account: t.TempDir()}
			write := func(name, text string) {
				if err := os.WriteFile(filepath.Join(pod.Account, name), []byte(text), 0o600); err != nil {
					t.Error(err)
				}
			}
			var requests atomic.Int32
			server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				i := int(requests.Add(1)) - 1
				if i >= len(c.steps) {
					return
				}
				got := fmt.Sprintln(r.URL.Path, r.Header.Get("Authorization"), r.FormValue("resourceVersion"))
				if want := fmt.Sprintln("/api/v1/namespaces/shop/services Bearer", i, c.steps[i].version); got != want {
					t.Errorf("got request %q, want %q", got, want)
				}
				write("token", fmt.Sprint(i+1))
				w.WriteHeader(c.steps[i].status)
				fmt.Fprint(w, c.steps[i].body)
			}))
			defer server.Close()
			pod.Host, pod.Port, _ = net.SplitHostPort(server.Listener.Addr().String())
			write("token", "0")
			write("namespace", "shop")
			write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			Watch(ctx, Config{Pod: pod}, Query{Resource: "services"}, func(items []struct{ Metadata metadata }, err error) {
				var names []string
				for _, item := range items {
					names = append(names, item.Metadata.Name)
				}
				if got := fmt.Sprint(names, err); !strings.Contains(got, c.want[0]) {
					t.Fatalf("got update %q, want %q", got, c.want[0])
				}
				if c.want = c.want[1:]; len(c.want) == 0 {
					cancel()
				}
			})
		})
	}
}
