//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"meridian/e2e/bench/rig"
)

// The cluster has one node in each of two locations. The nodes use the same ports.
const (
	mainLocation, mainIP   = "westeurope", "127.0.0.1"
	relayLocation, relayIP = "westus2", "127.0.0.2"
)

func nodeFile(location string) string { return location + "-1.yaml" }

// meridian returns a build of Meridian, with additional lines for the list of APIs. If file is
// empty, it is the build that the flag -meridian names.
func (o *options) meridian(name, file, moreAPIs string) rig.Proxy {
	p := rig.Program{Name: name, File: file, Metrics: true}
	return rig.Proxy{Program: p, Prepare: func(s rig.Setup) ([]string, error) {
		cmd := exec.Command(p.Locate(o.Meridian), initArgs(s)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("running init: %w: %s", err, out)
		}
		return []string{"", "serve", "-c", nodeFile(mainLocation)}, adaptFiles(s, o.rulesAPIs(s)+moreAPIs)
	}}
}

func initArgs(s rig.Setup) []string {
	return []string{
		"init", s.Dir, "--local", "--zone", "gtm.test", "--hostname", host,
		"--certificate", s.Dir + "/cert.pem", "--key", s.Dir + "/key.pem",
		"--node", mainLocation + "=" + mainIP, "--node", relayLocation + "=" + relayIP,
		"--backend", mainLocation + "=http://" + s.Backends[0].String(),
		"--backend", mainLocation + "=http://" + s.Backends[1].String(),
	}
}

// adaptFiles moves the nodes that init has configured to free ports, lets them serve plain
// HTTP and metrics, and adds the backends and APIs that some workloads need.
func adaptFiles(s rig.Setup, moreAPIs string) error {
	free, err := rig.FreeAddrs(4, s.Addr, s.TLSAddr, s.MetricsAddr)
	if err != nil {
		return err
	}
	edits := []string{"redirectToHttps: true", "limits: {maxConnections: 20000}"}
	for port, addr := range map[int]netip.AddrPort{
		8080: s.Addr, 8443: s.TLSAddr, 5300: free[0], 8053: free[1], 7946: free[2], 7947: free[3],
	} {
		edits = append(edits, fmt.Sprintf(`:%d"`, port), fmt.Sprintf(`:%d"`, addr.Port()))
	}
	editNode := func(location, ip, socket string) error {
		admin := fmt.Sprintf("socket: %s\n  metricsListen: \"%s:%d\"", socket, ip, s.MetricsAddr.Port())
		return replaceIn(s.Place, nodeFile(location), append(edits, "socket: "+location+"-1.sock", admin)...)
	}
	backends, apis := additions(s)
	return errors.Join(
		editNode(mainLocation, mainIP, "admin.sock"),
		editNode(relayLocation, relayIP, "relay.sock"),
		replaceIn(s.Place, "service.yaml", "\nbackends:\n", "\nbackends:\n"+backends, "\napis:\n", "\napis:\n"+apis+moreAPIs),
	)
}

// additions returns entries for the service document. Its pools are like the one that init writes.
func additions(s rig.Setup) (backends, apis string) {
	const backend = `  - {name: %s-%d, url: "https://%s", region: %s, probe: {}, tls: {validateCertificateChain: false}}` + "\n"
	const pool = "  - {name: %s, type: Pool, pool: {prefer: region, services: [{id: %[1]s-0}, {id: %[1]s-1}]}}\n"
	for i, name := range []string{"tls12", "tls13", "tlsh2"} {
		for j, addr := range s.Backends[2+2*i:][:2] {
			backends += fmt.Sprintf(backend, name, j, addr, mainLocation)
		}
		backends += fmt.Sprintf(pool, name)
		apis += fmt.Sprintf("  - {name: %s, path: /%[1]s, backend: %[1]s}\n", name)
	}
	return backends, apis + "  - {name: cache, path: /cache, backend: nearest, cache: {}}\n"
}

// rulesAPIs returns the APIs of the workloads compress and forward-auth if one is chosen. Release 0.6.0 rejects them.
func (o *options) rulesAPIs(s rig.Setup) string {
	if !rig.Chosen(o.workloads, "compress") && !rig.Chosen(o.workloads, "forward-auth") {
		return ""
	}
	return fmt.Sprintf(`  - {name: compress, path: /compress, backend: nearest, compress: true}
  - {name: auth, path: /auth, backend: nearest, forwardAuth: {url: "http://%s/verify", copyHeaders: [X-User]}}
`, s.Backends[0])
}

// replaceIn replaces pairs of old and new strings in a file. It fails if an old string is missing.
func replaceIn(at rig.Place, name string, pairs ...string) error {
	text, err := os.ReadFile(filepath.Join(at.Dir, name))
	if err != nil {
		return err
	}
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(string(text), pairs[i]) {
			return fmt.Errorf("editing %s: init has not written %q", name, pairs[i])
		}
	}
	return at.Write(name, strings.NewReplacer(pairs...).Replace(string(text)))
}

// completeCluster starts the second node and disables its location. It waits until that node relays
// requests to the first.
func (o *options) completeCluster(ctx context.Context, s *rig.Server) error {
	move := func(a netip.AddrPort) netip.AddrPort {
		return netip.AddrPortFrom(netip.MustParseAddr(relayIP), a.Port())
	}
	at := rig.Place{Dir: s.Dir + "/relay", Addr: move(s.Addr), TLSAddr: move(s.TLSAddr), MetricsAddr: move(s.MetricsAddr)}
	if err := s.StartRelay(at, o.ServerCPU, "serve", "-c", filepath.Join(s.Dir, nodeFile(relayLocation))); err != nil {
		return err
	}
	if err := s.Answers(startTime, exchange()); err != nil {
		return err
	}
	err := s.Await(startTime, "disable a location", func() error {
		_, err := command(ctx, s, "location", "disable", relayLocation, "--reason", "benchmark")
		return err
	})
	if err != nil {
		return err
	}
	return s.Relay.Await(startTime, "relay a request", func() error {
		if err := s.Answers(startTime, relayedExchange()); err != nil {
			return err
		}
		_, err := s.Relay.Metric(ctx, `meridian_gateway_relayed_requests_total{location="`+mainLocation+`"}`)
		return err
	})
}

// command runs the meridian command against a node, and returns its output.
func command(ctx context.Context, s *rig.Server, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, s.Path, append([]string{"--server", "unix://" + s.Dir + "/admin.sock"}, args...)...)
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, fmt.Errorf("%w: %s", err, failed.Stderr)
	}
	return out, err
}
