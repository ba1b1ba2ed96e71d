//go:build linux

package kubernetes

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v4"
)

const externalDNSEnv = "EXTERNAL_DNS" // directory with the program and its chart

// site is a location with a Meridian node, and a Kubernetes cluster that runs ExternalDNS.
type site struct {
	location string
	number   int
	clients  string // a network that is near it
	dir      string // written by meridian init

	api      *controlPlane
	node     *exec.Cmd
	pod      *sandbox
	dead     sync.Map // host names whose application has no ready pods
	recorder recorder
}

// The machines of a site.
const (
	apiMachine = iota
	nodeMachine
	ingressMachine
	newIngressMachine
)

func (s *site) address(machine int) string { return fmt.Sprintf("192.0.2.%d%d", s.number, machine) }
func (s *site) socket() string             { return filepath.Join(s.dir, s.location+".sock") }

func (s *site) meridian(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, os.Getenv(binaryEnv), append(args, "--server=unix://"+s.socket())...)
}

func startSites(t *testing.T) (us, eu *site) {
	dir := t.TempDir()
	us = &site{location: "us-east-1", number: 1, clients: "8.8.8.0/24", dir: dir}
	eu = &site{location: "eu-west-1", number: 2, clients: "81.2.69.0/24", dir: dir}
	args := []string{"init", dir, "--zone=gtm.test", "--plan-source=api", "--dashboard=https"}
	for _, s := range []*site{us, eu} {
		s.api = startAPIServerAt(t, s.address(apiMachine), "dns,system:serviceaccount:default:external-dns,2,\n")
		for _, machine := range []int{nodeMachine, ingressMachine, newIngressMachine} {
			check(t, ip("address replace %s dev lo", s.address(machine)))
		}
		s.startIngress(t)
		args = append(args, "--node="+s.location+"="+s.address(nodeMachine), "--target="+s.location+"="+s.address(ingressMachine))
	}
	run(t, os.Getenv(binaryEnv), args...)
	// Exploration would send some answers to the other location.
	document := filepath.Join(dir, "service.yaml")
	check(t, writeFile(document, readFile(t, document)+"geo: {explorationPercent: 0}\n"))
	us.startNode(t)
	eu.startNode(t)
	eventually(t, func() error { return us.checkAnswer("www", us, us.address(ingressMachine)) })
	eventually(t, func() error { return eu.checkAnswer("www", eu, eu.address(ingressMachine)) })
	us.startExternalDNS(t, eu)
	eu.startExternalDNS(t, us)
	return us, eu
}

func (s *site) startNode(t *testing.T) {
	file := filepath.Join(s.dir, s.location+".yaml")
	paths := strings.NewReplacer("/run/meridian/admin.sock", s.socket(), "\nnode:\n", "\nnode:\n  dataDir: "+s.location+"\n",
		"\ncluster:\n", "\ngateway: {peer: '"+s.address(nodeMachine)+":7947'}\ncluster:\n")
	check(t, writeFile(file, paths.Replace(readFile(t, filepath.Join(s.dir, strings.ReplaceAll(s.location, "-", "")+"-1.yaml")))))
	node := exec.CommandContext(t.Context(), os.Getenv(binaryEnv), "serve", "-c", file)
	check(t, startLogged(t, s.location+"-node", node))
	t.Cleanup(func() { node.Wait() })
	s.node = node
}

// startIngress starts a stand-in for the ingress controller and the applications.
func (s *site) startIngress(t *testing.T) {
	for _, machine := range []int{ingressMachine, newIngressMachine} {
		listener, err := net.Listen("tcp", s.address(machine)+":80")
		check(t, err)
		serveHTTP(t, listener, func(w http.ResponseWriter, r *http.Request) {
			if _, dead := s.dead.Load(r.Host); dead {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
	}
}

func serveHTTP(t *testing.T, listener net.Listener, handler http.HandlerFunc) {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: waitTimeout}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

// chartContainer is a container of ExternalDNS's Deployment.
type chartContainer struct {
	Name string
	Args []string
	Env  []struct{ Name, Value string }
}

// installChart installs ExternalDNS's chart with the values in the guide, and returns the containers of its pod.
func (s *site) installChart(t *testing.T, other *site) []chartContainer {
	guide := readFile(t, repository+"/docs/operate/external-dns.md")
	values := strings.NewReplacer("us-east-1", s.location,
		"198.51.100.10", s.address(nodeMachine), "203.0.113.10", other.address(nodeMachine),
	).Replace(regexp.MustCompile("(?m)^provider:[^`]*").FindString(guide))
	kubeconfig := "--kubeconfig=" + s.api.path("kubeconfig")
	check(t, pipe(values, "helm", "install", "external-dns", os.Getenv(externalDNSEnv)+"/chart/", kubeconfig, "--skip-crds",
		"-f", repository+"/packaging/external-dns/values.yaml", "-f", "-"))
	var containers []chartContainer
	list := run(t, "kubectl", kubeconfig, "get", "deployment/external-dns", "-o=jsonpath={.spec.template.spec.containers}")
	check(t, yaml.Load([]byte(list), &containers))
	return containers
}

// startExternalDNS runs the two containers as processes that share a network namespace.
func (s *site) startExternalDNS(t *testing.T, other *site) {
	var err error
	s.pod, err = newSandbox(t.Context())
	check(t, err)
	check(t, ip("link add name pod%d up type veth peer name eth0 netns %d; address add 10.250.%[1]d.1/24 dev pod%[1]d",
		s.number, s.pod.thread))
	check(t, s.pod.ip("link set lo up; link set eth0 up; address add 10.250.%d.2/24 dev eth0; route add default via 10.250.%[1]d.1",
		s.number))
	secret, kubeconfig := t.TempDir(), s.api.path("dns.kubeconfig")
	check(t, writeFile(secret+"/token", s.meridian(t, "token", "create", s.location, "--role=admin", "--wait=all")))
	check(t, writeFile(secret+"/ca.crt", readFile(t, s.dir+"/ca.crt")))
	check(t, writeFile(kubeconfig, strings.Replace(readFile(t, s.api.path("kubeconfig")), "token: admin", "token: dns", 1)))
	for _, c := range s.installChart(t, other) {
		cmd := exec.CommandContext(t.Context(), os.Getenv(binaryEnv))
		if c.Name != "webhook" {
			cmd = exec.CommandContext(t.Context(), os.Getenv(externalDNSEnv)+"/external-dns", "--kubeconfig="+kubeconfig)
			cmd.Args = append(cmd.Args, s.startRecorder(t)...)
		}
		for _, arg := range c.Args {
			cmd.Args = append(cmd.Args, strings.ReplaceAll(arg, "/etc/meridian", secret))
		}
		for _, v := range c.Env {
			cmd.Env = append(cmd.Env, v.Name+"="+strings.ReplaceAll(v.Value, "/etc/meridian", secret))
		}
		name := s.location + "-" + c.Name
		check(t, s.pod.do(func() error { return startLogged(t, name, cmd) }))
		background(t, func() error { return fmt.Errorf("%s exited: %w\n%s", name, cmd.Wait(), logTail(t, name)) })
	}
	eventually(t, func() error { _, err := s.pod.get(t.Context(), "http://127.0.0.1:8080/healthz"); return err })
}

// metric returns the value of one of the provider's series, or 0.
func (s *site) metric(t *testing.T, series string) int {
	t.Helper()
	response, err := http.Get(fmt.Sprintf("http://10.250.%d.2:8080/metrics", s.number))
	check(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	check(t, err)
	_, rest, _ := strings.Cut(string(page), "\nmeridian_externaldns_"+series+" ")
	value, _, _ := strings.Cut(rest, "\n")
	n, _ := strconv.Atoi(value)
	return n
}

// recorder holds the exchanges of ExternalDNS with the provider, as lines of JSON.
type recorder struct {
	mu    sync.Mutex
	lines []string
}

func recording() bool { return flag.Lookup("update").Value.String() == "true" }

// startRecorder returns the arguments that make ExternalDNS use a recording proxy, if -update is set.
func (s *site) startRecorder(t *testing.T) []string {
	if !recording() {
		return nil
	}
	var listener net.Listener
	check(t, s.pod.do(func() (err error) { listener, err = net.Listen("tcp", "127.0.0.1:8889"); return err }))
	proxy := &httputil.ReverseProxy{
		Transport: &http.Transport{DialContext: s.pod.dial},
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "127.0.0.1:8888" },
	}
	serveHTTP(t, listener, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		response := httptest.NewRecorder()
		proxy.ServeHTTP(response, r)
		s.recorder.add(t, r, body, response)
		w.Header()["Content-Type"] = response.Header()["Content-Type"]
		w.WriteHeader(response.Code)
		w.Write(response.Body.Bytes())
	})
	return []string{"--webhook-provider-url=http://127.0.0.1:8889"}
}

func (rec *recorder) add(t *testing.T, r *http.Request, body []byte, response *httptest.ResponseRecorder) {
	if response.Code >= http.StatusInternalServerError {
		return
	}
	line, err := json.Marshal(struct {
		Route        string          `json:"route"`
		Status       int             `json:"status"`
		RequestType  string          `json:"requestType,omitempty"`
		Request      json.RawMessage `json:"request,omitempty"`
		ResponseType string          `json:"responseType,omitempty"`
		Response     json.RawMessage `json:"response,omitempty"`
	}{
		r.Method + " " + r.URL.Path, response.Code, r.Header.Get("Content-Type"), body,
		response.Header().Get("Content-Type"), response.Body.Bytes(),
	})
	if err != nil {
		t.Error(err)
	}
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.lines = append(rec.lines, string(line)+"\n")
}

func (rec *recorder) save(t *testing.T) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if recording() {
		check(t, writeFile("../testdata/externaldns.jsonl", strings.Join(rec.lines, "")))
	}
}
