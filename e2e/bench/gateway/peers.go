//go:build linux

package main

import (
	"fmt"

	"meridian/e2e/bench/rig"
)

// peers returns all proxies. Each serves plain HTTP on one port, and HTTP/1.1 and
// HTTP/2 over TLS on another.
func (o *options) peers(c *certificate) []rig.Proxy {
	all := []rig.Proxy{o.meridian("meridian", "", ""), nginx(), haproxy(), caddy(), control()}
	if o.before != "" {
		all = append(all, o.meridian("before", o.before, ""))
	}
	for i, p := range all {
		all[i] = c.installedFor(p)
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
			keepalive_idle_conns_per_host 256
		}
	}
	reverse_proxy /tlsh2/* https://%[6]s https://%[7]s {
		lb_policy round_robin
		header_up X-Request-Id {http.request.uuid}
		transport http {
			compression off
			keepalive_idle_conns_per_host 256
			tls_insecure_skip_verify
		}
	}
	reverse_proxy %[2]s %[3]s {
		lb_policy round_robin
		header_up X-Request-Id {http.request.uuid}
		transport http {
			compression off
			keepalive_idle_conns_per_host 256
		}
	}
}
http://:%[4]d {
	import proxy
}
https://:%[5]d {
	tls cert.pem key.pem
	import proxy
}
`, s.Dir, s.Backends[0], s.Backends[1], s.Addr.Port(), s.TLSAddr.Port(), s.Backends[6], s.Backends[7])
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
  use_backend cached if { path_beg /cache/ }
  use_backend tlsh2 if { path_beg /tlsh2/ }
  default_backend orders
cache responses
  total-max-size 16
  max-age 86400
backend cached
  http-request cache-use responses
  http-response cache-store responses
  http-response set-header Cache-Status "haproxy; hit" if { res.cache_hit }
  server one %[3]s
backend tlsh2
  balance roundrobin
  server one %[5]s ssl verify none pool-max-conn 256
  server two %[6]s ssl verify none pool-max-conn 256
backend orders
  balance roundrobin
  server one %[3]s pool-max-conn 256
  server two %[4]s pool-max-conn 256
`, s.Addr, s.TLSAddr, s.Backends[0], s.Backends[1], s.Backends[6], s.Backends[7])
	return []string{"", "-db", "-f", s.Dir + "/haproxy.cfg"}, s.Write("haproxy.cfg", config)
}

func nginx() rig.Proxy {
	return rig.Proxy{Name: "nginx", File: "nginx", Version: []string{"-v"}, Prepare: prepareNginx}
}

func prepareNginx(s rig.Setup) ([]string, error) {
	config := fmt.Sprintf(`daemon off;
user root; # if started by root, the worker could not otherwise write its cache
worker_processes 1;
pid %[1]s/pid;
error_log %[1]s/error.log error;
worker_rlimit_nofile 20000;
events { worker_connections 19000; }
http {
  access_log off;
  client_body_temp_path %[1]s/a; proxy_temp_path %[1]s/b; fastcgi_temp_path %[1]s/c; uwsgi_temp_path %[1]s/d; scgi_temp_path %[1]s/e;
  keepalive_requests 1000000000;
  upstream orders { server %[3]s; server %[4]s; keepalive 512; keepalive_requests 1000000000; }
  upstream tls12 { server %[6]s; server %[7]s; keepalive 512; keepalive_requests 1000000000; }
  upstream tls13 { server %[8]s; server %[9]s; keepalive 512; keepalive_requests 1000000000; }
  upstream tlsh2 { server %[10]s; server %[11]s; keepalive 512; keepalive_requests 1000000000; }
  proxy_cache_path %[1]s/cache keys_zone=responses:1m inactive=1d;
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
    location /cache {
      proxy_cache responses;
      add_header Cache-Status "nginx; $upstream_cache_status";
      proxy_pass http://orders;
    }
    location /download { proxy_max_temp_file_size 0; proxy_buffers 8 32k; proxy_pass http://orders; }
    location /tlsh2 { proxy_pass https://tlsh2; }
    location /tls12 { proxy_pass https://tls12; }
    location /tls13 { proxy_pass https://tls13; }
  }
}
`, s.Dir, s.Addr, s.Backends[0], s.Backends[1], s.TLSAddr,
		s.Backends[2], s.Backends[3], s.Backends[4], s.Backends[5], s.Backends[6], s.Backends[7])
	return []string{"", "-p", s.Dir, "-e", s.Dir + "/error.log", "-c", s.Dir + "/nginx.conf"}, s.Write("nginx.conf", config)
}
