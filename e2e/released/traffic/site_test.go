//go:build linux

package traffic

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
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
const patience = time.Minute

// site is the network namespace in which a document runs, with its nodes and mocks.
type site struct {
	document
	binary     string
	dir        string
	namespace  hosttest.Namespace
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
	s.startMocks(t)
	var nodes []*hosttest.Process
	for _, file := range s.nodeFiles() {
		nodes = append(nodes, hosttest.StartCommand(t, s.command(t.Context(), "serve", "--config", file)))
	}
	for i, file := range s.nodeFiles() {
		var config struct{ Admin struct{ Listen string } }
		must(t, yaml.Unmarshal([]byte(s.files[file]), &config))
		hosttest.Eventually(t, patience, file+" is ready and has checked all endpoints", func() (bool, string) {
			if !nodes[i].Alive() {
				t.Fatalf("the node of %s exited: %v", file, nodes[i].Err)
			}
			return s.settled(t, config.Admin.Listen)
		})
	}
	s.runSetup(t)
}

// settled reports whether a node is ready, and knows the health of everything that it probes.
func (s *site) settled(t *testing.T, address string) (bool, string) {
	for _, c := range []struct{ path, pending string }{
		{"/readyz", ""},
		{"/v1/health?verdict=unchecked", `"verdict"`},
		{"/v1/profiles", `"CheckingEndpoint`},
	} {
		if text, ok := s.get(t, address, c.path); !ok || c.pending != "" && strings.Contains(text, c.pending) {
			return false, text
		}
	}
	return true, ""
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
	ctx, cancel := context.WithTimeout(t.Context(), hosttest.CommandTime)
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

func (s *site) check(t *testing.T) (string, int) {
	return s.run(t, append([]string{"check", "service.yaml"}, s.nodeFiles()...)...)
}

// get calls the admin API, and reports whether the status is 200.
func (s *site) get(t *testing.T, address, path string) (string, bool) {
	client := http.Client{Timeout: patience, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(_ context.Context, network, to string) (net.Conn, error) { return s.dial(t, network, to) },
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
