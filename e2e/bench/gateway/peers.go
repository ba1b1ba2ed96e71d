//go:build linux

package main

import (
	"fmt"
	"strings"

	"meridian/e2e/bench/rig"
)

// peers returns all proxies. Each serves plain HTTP on one port, and HTTP/1.1 and
// HTTP/2 over TLS on another.
func (o *options) peers(c *certificate) []rig.Proxy {
	all := []rig.Proxy{meridian(), nginx(), haproxy(), caddy(), control()}
	if o.before != "" {
		earlier := meridian()
		earlier.Name, earlier.File = "before", o.before
		earlier.Prepare = func(s rig.Setup) ([]string, error) { return prepareMeridian(s, "") }
		all = append(all, earlier)
	}
	for i, p := range all {
		all[i].Prepare = func(s rig.Setup) ([]string, error) {
			if err := c.install(s.Place); err != nil {
				return nil, err
			}
			return p.Prepare(s)
		}
	}
	return all
}

func control() rig.Proxy {
	plain := rig.Control()
	return rig.Proxy{Program: plain.Program, Prepare: func(s rig.Setup) ([]string, error) {
		s.Backends = s.Backends[:2]
		argv, err := plain.Prepare(s)
		return append(argv, "-tls-listen", s.TLSAddr.String()), err
	}}
}

// meridian has a typical production configuration: an API with a pool of two
// backends and a breaker for each, request ids, metrics, steering with a capacity,
// and a sampled access log.
func meridian() rig.Proxy {
	return rig.Proxy{Name: "meridian", Metrics: true, Prepare: func(s rig.Setup) ([]string, error) {
		return prepareMeridian(s, fmt.Sprintf(rulesAPIs, s.Backends[0]))
	}}
}

// prepareMeridian writes the configuration, with additional lines for the list of APIs.
func prepareMeridian(s rig.Setup, moreAPIs string) ([]string, error) {
	node := fmt.Sprintf(`node: {name: bench-1, location: West Europe, roles: [gateway, admin], dataDir: data}
admin: {socket: admin.sock, metricsListen: "%s"}
gateway:
  listen: [{address: "%s"}, {address: "%s", tls: true, certificate: cert.pem, key: key.pem}]
  advertise: [127.0.0.1]
  backends: {allow: [127.0.0.0/8]}
  limits: {maxConnections: 20000}
  accessLog: {file: access.log, rate: 100}
log: {level: warn}
service: service.yaml
`, s.MetricsAddr, s.Addr, s.TLSAddr)
	if err := s.Write("node.yaml", node); err != nil {
		return nil, err
	}
	return []string{"", "serve", "-c", "node.yaml"}, s.Write("service.yaml", meridianService(s)+moreAPIs)
}

func meridianService(s rig.Setup) string {
	const breaker = "circuitBreaker: {rules: [{name: failures, failureCondition: {count: 5, interval: PT1M, statusCodeRanges: [{min: 500, max: 599}], errorReasons: [Server errors]}, tripDuration: PT10S}]}"
	var backends, apis strings.Builder
	for i, name := range []string{"orders", "tls12", "tls13"} {
		url := `"https://%s", tls: {validateCertificateChain: false}`
		if i == 0 {
			url = `"http://%s"`
		}
		for j, addr := range s.Backends[2*i:][:2] {
			fmt.Fprintf(&backends, "  - {name: %s-%d, url: %s, %s}\n", name, j, fmt.Sprintf(url, addr), breaker)
		}
		fmt.Fprintf(&backends, "  - {name: %s, type: Pool, pool: {services: [{id: %[1]s-0}, {id: %[1]s-1}]}}\n", name)
		fmt.Fprintf(&apis, "  - {name: %s, path: /%[1]s, backend: %[1]s}\n", name)
	}
	return fmt.Sprintf(`name: contoso
zone: gtm.test
hostnames: [{name: api.bench.test, dns: cname}]
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
locations:
  - {name: West Europe, primary: true, unitCapacity: {requestsPerSecond: 1000000}, gateways: [{name: bench-1, addresses: [127.0.0.1], port: %d}]}
backends:
%s
profiles: [{name: contoso, trafficRoutingMethod: Performance, steering: apply}]
apis:
%s`, s.Addr.Port(), &backends, &apis)
}

func caddy() rig.Proxy {
	return rig.Proxy{Name: "caddy", File: "caddy", Version: []string{"version"}, Prepare: prepareCaddy}
}

func prepareCaddy(s rig.Setup) ([]string, error) {
	config := fmt.Sprintf(`{
	admin off
	auto_https off
	storage file_system %s/storage
	log {
		level ERROR
	}
	servers {
		protocols h1 h2
	}
}
(proxy) {
	bind 127.0.0.1
	encode /compress/* gzip
	forward_auth /auth/* %[2]s {
		uri /verify
		copy_headers X-User
		transport http {
			compression off
			keepalive_idle_conns_per_host 128
		}
	}
	reverse_proxy %[2]s %[3]s {
		lb_policy round_robin
		header_up X-Request-Id {http.request.uuid}
		transport http {
			compression off
			keepalive_idle_conns_per_host 128
		}
	}
}
http://:%d {
	import proxy
}
https://:%d {
	tls cert.pem key.pem
	import proxy
}
`, s.Dir, s.Backends[0], s.Backends[1], s.Addr.Port(), s.TLSAddr.Port())
	return []string{"", "run", "--adapter", "caddyfile", "--config", s.Dir + "/Caddyfile"}, s.Write("Caddyfile", config)
}

func haproxy() rig.Proxy {
	return rig.Proxy{Name: "haproxy", File: "haproxy", Version: []string{"-v"}, Prepare: prepareHAProxy}
}

func prepareHAProxy(s rig.Setup) ([]string, error) {
	config := fmt.Sprintf(`global
  nbthread 1
  maxconn 9900
  no-memory-trimming
defaults
  mode http
  maxconn 9900
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  option forwardfor
  http-reuse always
  unique-id-format %%{+X}o\ %%ci:%%cp_%%fi:%%fp_%%Ts_%%rt:%%pid
  unique-id-header X-Request-Id
frontend front
  bind %s
  bind %s ssl crt both.pem alpn h2,http/1.1 ciphersuites TLS_AES_128_GCM_SHA256
  default_backend orders
backend orders
  balance roundrobin
  server one %s pool-max-conn 128
  server two %s pool-max-conn 128
`, s.Addr, s.TLSAddr, s.Backends[0], s.Backends[1])
	return []string{"", "-db", "-f", s.Dir + "/haproxy.cfg"}, s.Write("haproxy.cfg", config)
}

func nginx() rig.Proxy {
	return rig.Proxy{Name: "nginx", File: "nginx", Version: []string{"-v"}, Prepare: prepareNginx}
}

func prepareNginx(s rig.Setup) ([]string, error) {
	config := fmt.Sprintf(`daemon off;
worker_processes 1;
pid %[1]s/pid;
error_log %[1]s/error.log error;
worker_rlimit_nofile 20000;
events { worker_connections 19000; }
http {
  access_log off;
  client_body_temp_path %[1]s/a; proxy_temp_path %[1]s/b; fastcgi_temp_path %[1]s/c; uwsgi_temp_path %[1]s/d; scgi_temp_path %[1]s/e;
  keepalive_requests 1000000000;
  upstream orders { server %[3]s; server %[4]s; keepalive 128; keepalive_requests 1000000000; }
  upstream tls12 { server %[6]s; server %[7]s; keepalive 128; keepalive_requests 1000000000; }
  upstream tls13 { server %[8]s; server %[9]s; keepalive 128; keepalive_requests 1000000000; }
  server {
    listen %[2]s;
    listen %[5]s ssl http2;
    ssl_certificate %[1]s/cert.pem;
    ssl_certificate_key %[1]s/key.pem;
    ssl_protocols TLSv1.3;
    ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;
    proxy_http_version 1.1;
    proxy_set_header Connection "";
    proxy_set_header X-Forwarded-For $remote_addr;
    proxy_set_header X-Request-Id $request_id;
    proxy_ssl_protocols TLSv1.2 TLSv1.3;
    location / { proxy_pass http://orders; }
    location /compress { gzip on; gzip_types text/plain; proxy_pass http://orders; }
    location /auth {
      auth_request /verify;
      auth_request_set $user $upstream_http_x_user;
      proxy_set_header Connection "";
      proxy_set_header X-Forwarded-For $remote_addr;
      proxy_set_header X-Request-Id $request_id;
      proxy_set_header X-User $user;
      proxy_pass http://orders;
    }
    location = /verify { internal; proxy_pass_request_body off; proxy_pass http://orders; }
    location /tls12 { proxy_pass https://tls12; }
    location /tls13 { proxy_pass https://tls13; }
  }
}
`, s.Dir, s.Addr, s.Backends[0], s.Backends[1], s.TLSAddr, s.Backends[2], s.Backends[3], s.Backends[4], s.Backends[5])
	return []string{"", "-p", s.Dir, "-e", s.Dir + "/error.log", "-c", s.Dir + "/nginx.conf"}, s.Write("nginx.conf", config)
}
