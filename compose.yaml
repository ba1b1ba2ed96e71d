# A cluster of three locations on one machine. Each has a node, which runs a name server
# and a gateway, and a backend.
#
#   docker compose up --build
#   open http://127.0.0.1:8053                   # the dashboard
#   dig @127.0.0.1 -p 5302 contoso.gtm.test      # 5301 West US 2, 5302 West Europe, 5303 Southeast Asia
#   curl http://127.0.0.1:8082                   # their gateways are on 8081 to 8083
#   docker compose exec westus2 meridian location disable westeurope --for 5m
#   docker compose stop backend-southeastasia
#
# The dashboard needs no token, so use this setup only to try Meridian.
name: meridian

x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *confined
  build: .
  restart: unless-stopped
  depends_on: {keys: {condition: service_completed_successfully}}
  sysctls: {net.ipv4.ip_unprivileged_port_start: "53"}
  tmpfs: ["/run/meridian:uid=65532,gid=65532,mode=0750"]
  stop_grace_period: 100s # a stopping gateway relays requests for up to the TTL plus 65 s

x-haproxy: &haproxy
  <<: *confined
  image: haproxy:3.0-alpine
  restart: unless-stopped
  user: "65532:65532"
  stop_signal: SIGTERM
  volumes: ["./packaging/compose:/config:ro"]
  command: [haproxy, -f, /config/backend.cfg]

services:
  # Generates the cluster's keys at the first start.
  keys:
    <<: *confined
    image: busybox:1.36
    user: "0:65532"
    network_mode: none
    volumes: ["keys:/keys"]
    command:
      - sh
      - -ec
      - umask 027; for f in /keys/gossip.key /keys/secrets.key; do [ -s $$f ] || head -c 32 /dev/urandom | base64 >$$f; done

  westus2:
    <<: *node
    environment: {LOCATION: westus2, ADDRESS: 172.30.0.11}
    volumes: ["./packaging/compose:/etc/meridian:ro", "keys:/keys:ro", "westus2:/var/lib/meridian"]
    ports: ["127.0.0.1:5301:53/udp", "127.0.0.1:5301:53/tcp", "127.0.0.1:8081:80", "127.0.0.1:8053:8054"]
    networks: {locations: {ipv4_address: 172.30.0.11}}
  westeurope:
    <<: *node
    environment: {LOCATION: westeurope, ADDRESS: 172.30.0.12}
    volumes: ["./packaging/compose:/etc/meridian:ro", "keys:/keys:ro", "westeurope:/var/lib/meridian"]
    ports: ["127.0.0.1:5302:53/udp", "127.0.0.1:5302:53/tcp", "127.0.0.1:8082:80"]
    networks: {locations: {ipv4_address: 172.30.0.12}}
  southeastasia:
    <<: *node
    environment: {LOCATION: southeastasia, ADDRESS: 172.30.0.13}
    volumes: ["./packaging/compose:/etc/meridian:ro", "keys:/keys:ro", "southeastasia:/var/lib/meridian"]
    ports: ["127.0.0.1:5303:53/udp", "127.0.0.1:5303:53/tcp", "127.0.0.1:8083:80"]
    networks: {locations: {ipv4_address: 172.30.0.13}}

  # Without TLS, the admin API listens only on loopback, which Docker cannot publish.
  # A container gets a new network each time it starts, so after you stop and start
  # westus2, run: docker compose restart dashboard
  dashboard:
    <<: *haproxy
    command: [haproxy, -f, /config/dashboard.cfg]
    network_mode: service:westus2

  backend-westus2:
    <<: *haproxy
    environment: {LOCATION: westus2}
    networks: {locations: {ipv4_address: 172.30.0.21}}
  backend-westeurope:
    <<: *haproxy
    environment: {LOCATION: westeurope}
    networks: {locations: {ipv4_address: 172.30.0.22}}
  backend-southeastasia:
    <<: *haproxy
    environment: {LOCATION: southeastasia}
    networks: {locations: {ipv4_address: 172.30.0.23}}

volumes:
  keys:
  westus2:
  westeurope:
  southeastasia:

networks:
  locations:
    ipam: {config: [{subnet: 172.30.0.0/24}]}
