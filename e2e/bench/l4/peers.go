//go:build linux

package main

import (
	"fmt"
	"strings"

	"meridian/e2e/bench/rig"
)

func peers() []rig.Proxy {
	control := rig.Control()
	control.NoDatagrams = true
	return []rig.Proxy{meridian(), haproxy("haproxy", "splice-auto"), haproxy("haproxy-splice", "splice-request", "splice-response"), nginx(), control}
}

func meridian() rig.Proxy {
	return rig.Proxy{Name: "meridian", Prepare: prepareMeridian}
}

func prepareMeridian(s rig.Setup) ([]string, error) {
	http, err := rig.FreeAddr()
	if err != nil {
		return nil, err
	}
	node := fmt.Sprintf(`node: {name: bench-1, location: West Europe, roles: [gateway], dataDir: data}
gateway:
  listen: [{address: "%s"}]
  advertise: [127.0.0.1]
  backends: {allow: [127.0.0.0/8]}
  limits: {maxConnections: 20000}
log: {level: warn}
service: service.yaml
`, http)
	if err := s.Write("node.yaml", node); err != nil {
		return nil, err
	}
	return []string{"", "serve", "-c", "node.yaml"}, s.Write("service.yaml", meridianService(s, http.Port()))
}

func meridianService(s rig.Setup, http uint16) string {
	return fmt.Sprintf(`name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
locations:
  - {name: West Europe, primary: true, gateways: [{name: bench-1, addresses: [127.0.0.1], port: %[1]d}]}
backends:
  - {name: tcp-1, url: "tcp://%[3]s"}
  - {name: tcp-2, url: "tcp://%[4]s"}
  - {name: udp-1, url: "udp://%[3]s"}
  - {name: udp-2, url: "udp://%[4]s"}
  - {name: streams, type: Pool, pool: {services: [{id: tcp-1}, {id: tcp-2}]}}
  - {name: datagrams, type: Pool, pool: {services: [{id: udp-1}, {id: udp-2}]}}
listeners:
  - {name: streams, protocol: TCP, port: %[2]d, backend: streams}
  - {name: datagrams, protocol: UDP, port: %[2]d, backend: datagrams}
profiles: [{name: contoso, trafficRoutingMethod: Performance}]
`, http, s.Addr.Port(), s.Backends[0], s.Backends[1])
}

// haproxy is measured twice: where it splices is an option, and what is best for
// much data is not for short exchanges. Its open version has no UDP.
func haproxy(name string, options ...string) rig.Proxy {
	return rig.Proxy{Name: name, File: "haproxy", Version: []string{"-v"}, NoDatagrams: true, Prepare: func(s rig.Setup) ([]string, error) {
		config := fmt.Sprintf(`global
  nbthread 1
  maxconn 9500
  maxpipes 200
  no-memory-trimming
defaults
  mode tcp
  option %s
  timeout connect 5s
  timeout client 1h
  timeout server 1h
frontend front
  bind %s
  default_backend echo
backend echo
  balance roundrobin
  server one %s
  server two %s
`, strings.Join(options, "\n  option "), s.Addr, s.Backends[0], s.Backends[1])
		return []string{"", "-db", "-f", s.Dir + "/haproxy.cfg"}, s.Write("haproxy.cfg", config)
	}}
}

// streams is the module of nginx, as Debian packages it.
const streams = "/usr/lib/nginx/modules/ngx_stream_module.so"

func nginx() rig.Proxy {
	return rig.Proxy{Name: "nginx", File: "nginx", Version: []string{"-v"}, Module: streams, Prepare: prepareNginx}
}

func prepareNginx(s rig.Setup) ([]string, error) {
	config := fmt.Sprintf(`load_module %[5]s;
daemon off;
worker_processes 1;
pid %[1]s/pid;
error_log %[1]s/error.log error;
worker_rlimit_nofile 20000;
events { worker_connections 19000; }
stream {
  upstream echo { server %[3]s; server %[4]s; }
  proxy_timeout 1h;
  server { listen %[2]s; proxy_pass echo; }
  server { listen %[2]s udp; proxy_pass echo; proxy_timeout 1m; }
}
`, s.Dir, s.Addr, s.Backends[0], s.Backends[1], streams)
	return []string{"", "-p", s.Dir, "-e", s.Dir + "/error.log", "-c", s.Dir + "/nginx.conf"}, s.Write("nginx.conf", config)
}
