package integration

import (
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/internal/testing/dnstest"
	"meridian/node"
)

// TestGuardedBackends checks that status and the log name the setting that would allow a blocked
// backend, as does Check if the document has the address. The client's error contains no address.
// With the setting, the backend is served without warnings.
func TestGuardedBackends(t *testing.T) {
	t.Parallel()
	back := startBackendAt(t, "127.0.0.1:0", "ours", 200)
	named := "http://inside.example.net:" + portOf(back)
	fake := newFakeDNS(t, func(_, rrtype string) dnstest.Answer {
		if rrtype != "A" {
			return dnstest.Answer{}
		}
		return dnstest.Answer{Answer: []string{"inside.example.net. 5 IN A 127.0.0.1"}}
	})
	w := newNodeDir(t, head+`
backends: [{name: literal, url: "`+back.URL+`/a"}, {name: named, url: "`+named+`/b"}]
apis:
  - {name: one, path: /one, backend: literal}
  - {name: two, path: /two, backend: named}
  - {name: three, path: /three, serviceUrl: "`+back.URL+`/c"}
  - {name: four, path: /four, serviceUrl: "`+named+`/d"}
  - {name: five, path: /five, serviceUrl: "`+back.URL+`/a/e"}
  - {name: six, path: /six, backend: named, policies: {file: six.xml}}
`)
	six := "<policies><inbound>\n  <set-backend-service base-url=\"" + back.URL + "/f\" />\n</inbound></policies>\n"
	w.write(t, "six.xml", six)
	resolve := func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} }
	const setting = "gateway.backends.allow"

	s := startGatewayNode(t, w, "", resolve)
	for _, path := range []string{"/one", "/two", "/three", "/four", "/five"} {
		status, body, header, err := s.get(path)
		if err != nil || status != 502 || header.Get("Meridian-Reason") != "backend_connect" || !strings.Contains(body, "not allowed to connect") || strings.Contains(body, "127.0.0.1") {
			t.Errorf("%s: got %d %q %v %v, want 502 that tells no address", path, status, body, header, err)
		}
	}
	want := []string{"api/four", "api/three", "backend/literal", "backend/named"}
	var got []string
	for _, p := range s.Serve.APIs.Problems(s.State.Publisher.Load()) {
		if got = append(got, p.Subject); p.Code != "backend_refused" || !strings.Contains(p.Text, setting) || strings.Count(p.Text, "127.0.0.1") != 1 {
			t.Errorf("status: got %+v, want the address and %s", p, setting)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("status (-want +got):\n%s", diff)
	}
	for _, subject := range want {
		line := strings.Replace(subject, "/", "=", 1) + ` reason="127.0.0.1 is refused`
		wait(t, "the log's "+line, func() bool { return strings.Contains(w.log.String(), line) })
	}
	var places []string
	for _, p := range checkWarnings(t, w, s.Node.Base.Config) {
		if places = append(places, p.Path); !p.Warning || !strings.Contains(p.Message, setting) || strings.Count(p.Message, "127.0.0.1") != 1 {
			t.Errorf("check: got %v, want a warning with %s", p, setting)
		}
	}
	if diff := cmp.Diff([]string{"backends[0].url", "apis[2].serviceUrl", "apis[4].serviceUrl", "inbound/set-backend-service[1]"}, places); diff != "" {
		t.Errorf("check (-want +got):\n%s", diff)
	}

	w = newNodeDir(t, must[string](t)(w.read("service.yaml")))
	w.write(t, "six.xml", six)
	s = startGatewayNode(t, w, allowLoopback, resolve)
	for _, path := range []string{"/one", "/two", "/three", "/four", "/five"} {
		s.want(t, path, 200, "ours")
	}
	if got := s.Serve.APIs.Problems(s.State.Publisher.Load()); len(got) > 0 {
		t.Errorf("status: got %v where it is allowed, want nothing", got)
	}
	if got := checkWarnings(t, s.nodeDir, s.Node.Base.Config); len(got) > 0 {
		t.Errorf("check: got %v where it is allowed, want nothing", got)
	}
}

// read returns a file.
func (w *nodeDir) read(name string) (string, error) {
	data, err := os.ReadFile(w.path(name))
	return string(data), err
}

// checkWarnings returns the warnings of Check for a node's document.
func checkWarnings(t *testing.T, w *nodeDir, c *nodefile.Node) yamldoc.Problems {
	t.Helper()
	all := must[node.CheckReport](t)(node.CheckService(w.path("service.yaml"), c)).Warnings
	return slices.DeleteFunc(all, func(p yamldoc.Problem) bool { return p.Path == "nameServers" })
}
