//go:build linux

package traffic

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"meridian/internal/testing/hosttest"
)

// The addresses of testdata/node.yaml.
const (
	gatewayAddress = "127.0.1.1:8080"
	dnsAddress     = "127.0.1.1:5353"
	adminAddress   = "127.0.1.1:8053"
)

// patience is only reached by something that hangs, even on a busy machine.
const patience = hosttest.CommandTime

// site is the network namespace in which a document runs, with its nodes and mocks.
type site struct {
	document
	binary     string
	dir        string
	namespace  hosttest.Namespace
	nodes      []*hosttest.Process
	backend    *backend
	tlsClients map[string]*tls.Config
	variables  map[string]string // values that differ from run to run, such as subscription keys
}

func newSite(t *testing.T, binary string, d document) *site {
	s := &site{
		document: d, binary: binary, dir: hosttest.Folder(t), namespace: hosttest.NewNamespace(t),
		variables: map[string]string{},
	}
	for name, text := range d.files {
		writeFile(t, filepath.Join(s.dir, name), []byte(text), 0o600)
	}
	key := base64.StdEncoding.EncodeToString([]byte("a key of 32 bytes for tests only"))
	writeFile(t, filepath.Join(s.dir, "test.key"), []byte(key+"\n"), 0o600)
	s.writeCertificates(t)
	return s
}

func (s *site) nodeFiles() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.files)), func(name string) bool {
		return !strings.HasPrefix(name, "node") || !strings.HasSuffix(name, ".yaml")
	})
}

// start runs the mocks and the nodes, and returns when the results no longer depend on time.
func (s *site) start(t *testing.T) {
	if out, code := s.run(t, append([]string{"check", "service.yaml"}, s.nodeFiles()...)...); code != 0 {
		t.Fatalf("check: got exit code %d, want 0\n%s", code, out)
	}
	s.startMocks(t)
	var addresses []netip.AddrPort
	for _, file := range s.nodeFiles() {
		var config struct{ Admin struct{ Listen string } }
		must(t, yaml.Unmarshal([]byte(s.files[file]), &config))
		addresses = append(addresses, netip.MustParseAddrPort(config.Admin.Listen))
		s.nodes = append(s.nodes, hosttest.StartCommand(t, s.command(t.Context(), "serve", "--config", file)))
	}
	for _, address := range addresses {
		s.await(t, "all health checks have a result", func() (bool, string) { return s.settled(t, address, addresses) })
	}
	s.runSetup(t)
}

// await polls a condition, and fails early if a node exits.
func (s *site) await(t *testing.T, what string, ok func() (bool, string)) {
	t.Helper()
	hosttest.Eventually(t, patience, what, func() (bool, string) {
		for _, node := range s.nodes {
			if !node.Alive() {
				t.Fatalf("%v exited: %v", node.Cmd, node.Err)
			}
		}
		return ok()
	})
}

// settled reports whether a node is ready, and knows the health of all nodes and endpoints.
func (s *site) settled(t *testing.T, node netip.AddrPort, all []netip.AddrPort) (bool, string) {
	if text, ok := s.get(t, node.String(), "/readyz"); !ok {
		return false, text
	}
	text, _ := s.get(t, node.String(), "/v1/health")
	var health struct {
		Targets []struct{ Address, Verdict string }
	}
	if json.Unmarshal([]byte(text), &health) != nil {
		return false, text
	}
	probed := map[string]bool{}
	for _, target := range health.Targets {
		if target.Verdict == "unchecked" {
			return false, text
		}
		probed[target.Address] = true
	}
	if slices.ContainsFunc(all, func(a netip.AddrPort) bool { return !probed[a.Addr().String()] }) {
		return false, text
	}
	text, ok := s.get(t, node.String(), "/v1/profiles")
	return ok && !strings.Contains(text, `"CheckingEndpoint`), text
}

func (s *site) runSetup(t *testing.T) {
	for line := range strings.Lines(s.files["setup"]) {
		variable, command, ok := strings.Cut(line, " = ")
		if !ok {
			command = line
		}
		out, code := s.run(t, strings.Fields(command)...)
		if code != 0 {
			t.Fatalf("meridian %s: exit code %d\n%s", command, code, out)
		}
		if ok {
			s.variables[variable] = strings.Fields(out)[0]
		}
	}
}

func (s *site) command(ctx context.Context, args ...string) *exec.Cmd {
	args = s.namespace.Command(append([]string{s.binary}, args...)...)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = s.dir
	return cmd
}

// run executes a command against the first node. It returns the standard output followed by the
// standard error, and the exit code.
func (s *site) run(t *testing.T, args ...string) (string, int) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := s.command(ctx, args...)
	cmd.Env = append(cmd.Environ(), "MERIDIAN_SERVERS=http://"+adminAddress)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	return string(out) + stderr.String(), cmd.ProcessState.ExitCode()
}

// get calls the admin API, and reports whether the status is 200.
func (s *site) get(t *testing.T, address, path string) (string, bool) {
	client := http.Client{Timeout: patience, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(_ context.Context, network, to string) (net.Conn, error) {
			return s.dial(t, network, to)
		},
	}}
	response, err := client.Get("http://" + address + path)
	if err != nil {
		return err.Error(), false
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err == nil && response.StatusCode == http.StatusOK
}

func (s *site) dial(t *testing.T, network, to string) (net.Conn, error) {
	var from net.Addr = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}
	if network == "udp" {
		from = &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}
	}
	conn, err := s.namespace.DialFrom(t.Context(), from, to)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(time.Now().Add(patience))
}
