package packaging

import (
	"net"
	"slices"
	"strings"
	"testing"
)

func containing(want string) func(string) bool {
	return func(out string) bool { return strings.Contains(out, want) }
}

// TestCompose follows the instructions at the top of compose.yaml.
func TestCompose(t *testing.T) {
	p := newComposeProject(t)
	if err := <-p.start("keys").done; err != nil {
		t.Fatalf("generating the keys: %v", err)
	}
	running := map[string]*process{}
	for name, s := range p.Services {
		checkConfined(t, name, s)
		if name != "keys" {
			running[name] = p.start(name)
		}
	}
	curl := func(port string) []string {
		return p.inside("host", "curl", "-fsS", "--noproxy", "*", "--connect-to", "::"+net.JoinHostPort(p.published(port)), "http://127.0.0.1:"+port)
	}
	meridian := func(args ...string) []string {
		return append(p.inside("westus2", p.binary, "--server", "127.0.0.1:8053"), args...)
	}
	for port, location := range map[string]string{"8081": "westus2", "8082": "westeurope", "8083": "southeastasia"} {
		eventually(t, containing("Hello from "+location), curl(port)...)
	}
	eventually(t, anything, meridian("status")...)
	eventually(t, containing("<title>"), curl("8053")...)
	server, port := p.published("5302")
	fromGermany := p.inside("host", "dig", "+short", "+subnet=193.99.144.0/24", "@"+server, "-p", port, "contoso.gtm.test")
	eventually(t, containing("172.30.0.12"), fromGermany...)

	run(t, "env", meridian("location", "disable", "westeurope", "--for", "5m")...)
	if got := run(t, "env", fromGermany...); got != "172.30.0.11" && got != "172.30.0.13" {
		t.Errorf("answer with West Europe disabled: got %q, want another gateway", got)
	}
	if got := run(t, "env", curl("8082")...); strings.Contains(got, "westeurope") {
		t.Errorf("response of the disabled gateway: got %q, want one from another location", got)
	}
	running["backend-southeastasia"].terminate(t)
	eventually(t, containing("Hello from westus2"), curl("8083")...)
}

func checkConfined(t *testing.T, name string, s composeService) {
	t.Helper()
	if !s.ReadOnly || !slices.Contains(s.CapDrop, "ALL") || !slices.Contains(s.SecurityOpt, "no-new-privileges:true") {
		t.Errorf("%s: got %+v, want read_only, cap_drop ALL and no-new-privileges", name, s)
	}
	for _, port := range s.Ports {
		if port.HostIP != "127.0.0.1" {
			t.Errorf("%s publishes port %s on %q, want loopback", name, port.Published, port.HostIP)
		}
	}
}
