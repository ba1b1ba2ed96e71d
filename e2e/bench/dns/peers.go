//go:build linux

package main

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// floorPeer is the lower bound of what a server can cost: it parses the number
// in a name, adds the address and sends the packet back. It handles many
// packets per system call, in one thread that blocks in the kernel without
// informing Go's scheduler. A real server could do that only briefly, because
// the garbage collector would have to wait for it. Its cost is that of the
// packets alone.
func floorPeer() peer {
	return peer{
		Name: "floor", Self: true,
		means:   map[string]string{"static": "recvmmsg, sendmmsg and nothing else"},
		prepare: func(s setup) ([]string, error) { return []string{"", "-floor", s.Addr.String()}, nil },
	}
}

const floorBatch = 32

// message is struct mmsghdr (recvmmsg(2)).
type message struct {
	header unix.Msghdr
	size   uint32
	_      [4]byte
}

// packets are the messages of one system call with their buffers.
type packets struct {
	messages [floorBatch]message
	vectors  [floorBatch]unix.Iovec
	peers    [floorBatch]unix.RawSockaddrInet4
	buffers  [floorBatch][maxReply]byte
}

// serveFloor serves at an address until the process ends.
func serveFloor(addr netip.AddrPort) error {
	runtime.LockOSThread()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return fmt.Errorf("opening a socket: %w", err)
	}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Port: int(addr.Port()), Addr: addr.Addr().As4()}); err != nil {
		return fmt.Errorf("binding %s: %w", addr, err)
	}
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, socketQueue) // the system may grant less
	p := &packets{}
	for {
		if err := p.turn(fd); err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// turn reads a batch, blocking for the first packet, and replies to it.
func (p *packets) turn(fd int) error {
	for i := range p.messages {
		p.point(i, maxReply)
	}
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&p.messages)), floorBatch, unix.MSG_WAITFORONE, 0, 0)
	if errno != 0 {
		return fmt.Errorf("receiving: %w", errno)
	}
	for i := range int(n) {
		p.point(i, len(floorReply(p.buffers[i][:p.messages[i].size])))
	}
	for sent := 0; sent < int(n); {
		done, _, errno := unix.RawSyscall6(unix.SYS_SENDMMSG, uintptr(fd), uintptr(unsafe.Pointer(&p.messages[sent])), n-uintptr(sent), 0, 0, 0)
		if errno != 0 {
			return fmt.Errorf("sending: %w", errno)
		}
		sent += int(done)
	}
	return nil
}

// point sets the length of message i's buffer to size octets.
func (p *packets) point(i, size int) {
	p.vectors[i] = unix.Iovec{Base: &p.buffers[i][0]}
	p.vectors[i].SetLen(size)
	h := &p.messages[i].header
	h.Name, h.Namelen = (*byte)(unsafe.Pointer(&p.peers[i])), unix.SizeofSockaddrInet4
	h.Iov = &p.vectors[i]
	h.SetIovlen(1)
}

// floorReply turns a query for hNNNN into its reply, in place. The reply has no
// OPT record, which judge does not require.
func floorReply(msg []byte) []byte {
	if len(msg) < headerSize+10 {
		return msg
	}
	n := 0
	for _, digit := range msg[headerSize+2 : headerSize+6] {
		n = n*10 + int(digit-'0')
	}
	addr := staticAddr(n).As4()
	msg[2], msg[3] = msg[2]|0x84, 0
	binary.BigEndian.PutUint16(msg[6:], 1)
	binary.BigEndian.PutUint16(msg[10:], 0)
	reply := append(msg[:questionEnd(msg)], 0xc0, headerSize, 0, typeA, 0, 1, 0, 0, 1, 44, 0, 4)
	return append(reply, addr[:]...)
}

func gdnsd() peer {
	return peer{
		Name: "gdnsd", File: "gdnsd", Version: []string{"-v"}, prepare: prepareGdnsd,
		means: map[string]string{
			"static": "zone file", "cookie": "zone file", "nxdomain": "zone file", "priority": "plugin metafo, 4 datacenters",
			"performance": "plugin geoip, city auto mode, 20 datacenters", "weighted": "plugin weighted, 4 addresses, drawn per query",
		},
	}
}

func prepareGdnsd(s setup) ([]string, error) {
	lines := []string{"priority 30 DYNA metafo!priority", "weighted 30 DYNA weighted!weighted"}
	plugins := gdnsdFixed()
	if s.database != "" {
		lines = append(lines, "performance 30 DYNA geoip!performance")
		plugins += gdnsdGeo(s.database)
	} else {
		lines = append(lines, "performance 30 A "+siteAddr(0).String())
	}
	config := fmt.Sprintf("options => {\n  listen => [ %s ], udp_threads => 1, tcp_threads => 1\n  run_dir => %s/run, state_dir => %s/state\n}\nplugins => {\n%s}\n",
		s.Addr, s.Dir, s.Dir, plugins)
	return []string{"", "-c", s.Dir, "start"}, errors.Join(s.Write("config", config), s.Write("run/.keep", ""), s.Write("state/.keep", ""),
		s.Write("zones/"+zone, zoneText(zone, lines...)))
}

// gdnsdFixed is the plugins without geography.
func gdnsdFixed() string {
	var labels, addrs, weights strings.Builder
	for i, site := range sites()[:4] {
		fmt.Fprintf(&labels, "%s,", site.label)
		fmt.Fprintf(&addrs, "%s => %s,", site.label, siteAddr(i))
		fmt.Fprintf(&weights, "%s => [ %s, %d ],", site.label, siteAddr(i), 40-10*i)
	}
	return fmt.Sprintf("  metafo => { datacenters => [ %s ], resources => { priority => { dcmap => { %s } } } }\n  weighted => { weighted => { %s } }\n",
		strings.TrimSuffix(labels.String(), ","), addrs.String(), weights.String())
}

func gdnsdGeo(database string) string {
	var labels, coords, addrs strings.Builder
	for i, site := range sites() {
		fmt.Fprintf(&labels, "%s,", site.label)
		fmt.Fprintf(&coords, "%s => [ %.1f, %.1f ],", site.label, site.at.Latitude, site.at.Longitude)
		fmt.Fprintf(&addrs, "%s => %s,", site.label, siteAddr(i))
	}
	return fmt.Sprintf("  geoip => {\n    maps => { world => { geoip2_db => %s, datacenters => [ %s ], auto_dc_coords => { %s } } }\n"+
		"    resources => { performance => { map => world, dcmap => { %s } } }\n  }\n", database, strings.TrimSuffix(labels.String(), ","), coords.String(), addrs.String())
}

// geoZone is a separate zone for Knot's geoip module, because the module
// handles every query to its zone.
const geoZone = "geo.test"

func knot() peer {
	return peer{
		Name: "knot", File: "knotd", Version: []string{"-V"},
		prepare: func(s setup) ([]string, error) { return prepareKnot(s, "", "") },
		means:   map[string]string{"static": "zone file", "nxdomain": "zone file", "performance": "mod-geoip, by country"},
		zones:   map[string]string{"performance": geoZone},
	}
}

// prepareKnot adds sections to the configuration, and zoneOptions to geoZone.
func prepareKnot(s setup, sections, zoneOptions string) ([]string, error) {
	module, use := "", ""
	if s.database != "" {
		module = fmt.Sprintf("mod-geoip:\n  - id: geo\n    config-file: %q\n    ttl: 30\n    mode: geodb\n    geodb-file: %q\n    geodb-key: country/iso_code\n", s.Dir+"/geo.conf", s.database)
		use = "    module: mod-geoip/geo\n"
	}
	config := fmt.Sprintf(`server:
  rundir: %q
  listen: %s@%d
  udp-workers: 1
  edns-client-subnet: on
  tcp-workers: 1
  background-workers: 1
log:
  - target: stderr
    any: warning
database:
  storage: %q
%szone:
  - domain: %s
    file: %q
  - domain: %s
    file: %q
%s`, s.Dir, s.Addr.Addr(), s.Addr.Port(), s.Dir, sections+module, zone, s.Dir+"/zone", geoZone, s.Dir+"/geozone", use+zoneOptions)
	return []string{"", "-c", s.Dir + "/knot.conf"}, errors.Join(s.Write("knot.conf", config), s.Write("zone", zoneText(zone)),
		s.Write("geozone", zoneText(geoZone, "performance A "+siteAddr(0).String())), s.Write("geo.conf", knotGeo()))
}

// knotGeo assigns the nearest site to each country.
func knotGeo() string {
	var b strings.Builder
	fmt.Fprintf(&b, "performance.%s.:\n", geoZone)
	for _, c := range countries() {
		fmt.Fprintf(&b, "  - geo: %s\n    A: %s\n", c.code, siteAddr(nearest(c)))
	}
	return b.String()
}

func nsd() peer {
	return peer{
		Name: "nsd", File: "nsd", Version: []string{"-v"}, prepare: prepareNSD,
		means: map[string]string{"static": "zone file", "nxdomain": "zone file"},
	}
}

func prepareNSD(s setup) ([]string, error) {
	config := fmt.Sprintf(`server:
  server-count: 1
  ip-address: %s@%d
  username: ""
  chroot: ""
  zonesdir: %q
  database: ""
  pidfile: %q
  xfrdfile: %q
  xfrdir: %q
  zonelistfile: %q
  rrl-ratelimit: 0
  rrl-whitelist-ratelimit: 0
remote-control:
  control-enable: no
zone:
  name: %s
  zonefile: zone
`, s.Addr.Addr(), s.Addr.Port(), s.Dir, s.Dir+"/pid", s.Dir+"/xfrd.state", s.Dir, s.Dir+"/zone.list", zone)
	return []string{"", "-d", "-c", s.Dir + "/nsd.conf"}, errors.Join(s.Write("nsd.conf", config), s.Write("zone", zoneText(zone)))
}

func powerdns() peer {
	return peer{
		Name: "pdns", File: "pdns_server", Version: []string{"--version"}, prepare: preparePowerDNS,
		means: map[string]string{"static": "bind backend", "nxdomain": "bind backend"},
	}
}

// powerdnsGeo is a second instance, because PowerDNS serves a zone from one
// backend.
func powerdnsGeo() peer {
	return peer{
		Name: "pdns-geo", File: "pdns_server", Version: []string{"--version"}, prepare: preparePowerDNSGeo,
		means: map[string]string{"performance": "geoip backend, by country"},
	}
}

// powerdnsConfig returns the configuration that both instances share: one
// thread of each kind, default caches, and no query to the vendor for security
// releases.
func powerdnsConfig(s setup, backend string) string {
	return fmt.Sprintf(`%s
local-address=%s
local-port=%d
receiver-threads=1
distributor-threads=1
daemon=no
guardian=no
socket-dir=%s
security-poll-suffix=
webserver=no
loglevel=3
`, backend, s.Addr.Addr(), s.Addr.Port(), s.Dir)
}

func preparePowerDNS(s setup) ([]string, error) {
	return []string{"", "--config-dir=" + s.Dir}, errors.Join(
		s.Write("pdns.conf", powerdnsConfig(s, "launch=bind\nbind-config="+s.Dir+"/named.conf")),
		s.Write("named.conf", fmt.Sprintf("zone %q { type master; file %q; };\n", zone, s.Dir+"/zone")),
		s.Write("zone", zoneText(zone)))
}

func preparePowerDNSGeo(s setup) ([]string, error) {
	backend := "launch=geoip\ngeoip-zones-file=" + s.Dir + "/zones.yaml\nedns-subnet-processing=yes"
	if s.database != "" {
		backend += "\ngeoip-database-files=mmdb:" + s.database
	}
	return []string{"", "--config-dir=" + s.Dir}, errors.Join(s.Write("pdns.conf", powerdnsConfig(s, backend)), s.Write("zones.yaml", powerdnsZones()))
}

// powerdnsZones assigns the nearest site to each country.
func powerdnsZones() string {
	var b strings.Builder
	fmt.Fprintf(&b, "domains:\n- domain: %s\n  ttl: 30\n  records:\n    %s:\n      - soa: ns1.%s hostmaster.%s 1 3600 600 86400 30\n      - ns: ns1.%s\n", zone, zone, zone, zone, zone)
	for _, c := range countries() {
		fmt.Fprintf(&b, "    %s.map.%s:\n      - a: %s\n", strings.ToLower(c.code), zone, siteAddr(nearest(c)))
	}
	fmt.Fprintf(&b, "  services:\n    performance.%s: ['%%cc.map.%s', 'us.map.%s']\n", zone, zone, zone)
	return b.String()
}

func meridian() peer {
	return peer{
		Name:    "meridian",
		prepare: func(s setup) ([]string, error) { return prepareMeridian(s, "rateLimit: {enabled: false}", "") },
		means: map[string]string{
			"static": "records", "cookie": "records", "nxdomain": "records", "priority": "Priority, 4 endpoints",
			"performance": "Performance, 20 endpoints", "weighted": "Weighted, 4 endpoints, by client subnet",
		},
	}
}

// meridianDefaults is Meridian with its default settings. Replies are counted
// for the rate limit of their network, which is set so high that none is held
// back. The limit for denials is a quarter of that, too low for this load.
func meridianDefaults() peer {
	p := meridian()
	p.Name = "meridian-limiter"
	delete(p.means, "nxdomain")
	p.prepare = func(s setup) ([]string, error) {
		return prepareMeridian(s, "rateLimit: {responsesPerSecond: 1000000}", "")
	}
	return p
}

// meridianQueryLog is Meridian with 1 % of the queries logged to a file.
func meridianQueryLog() peer {
	p := meridian()
	p.Name = "meridian-querylog"
	p.prepare = func(s setup) ([]string, error) {
		return prepareMeridian(s, "rateLimit: {enabled: false}, queryLog: {file: queries.dnstap, samplePercent: 1}", "")
	}
	return p
}

// prepareMeridian adds dnsKeys to the dns section of the node file, and serviceKeys to
// the service document.
func prepareMeridian(s setup, dnsKeys, serviceKeys string) ([]string, error) {
	geo := ""
	if s.database != "" {
		geo = fmt.Sprintf("geo: {databases: [%q]}\n", s.database)
	}
	node := fmt.Sprintf(`node: {name: bench, location: West Europe, roles: [dns, admin], dataDir: data, secretsKeyFile: secrets.key}
admin: {socket: admin.sock}
dns: {listen: ["%s"], %s}
%slog: {level: warn}
service: service.yaml
`, s.Addr, dnsKeys, geo)
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	if err := os.WriteFile(s.Dir+"/secrets.key", hex.AppendEncode(nil, key), 0o600); err != nil {
		return nil, err
	}
	return []string{"", "serve", "-c", "node.yaml"}, errors.Join(s.Write("node.yaml", node), s.Write("service.yaml", serviceKeys+meridianService()))
}

func meridianService() string {
	var b strings.Builder
	fmt.Fprintf(&b, "name: contoso\nzone: %s\nnameServers: [{name: ns1.%s, addresses: [127.0.0.1]}]\nprofiles:\n", zone, zone)
	all := sites()
	for _, p := range []struct {
		name, method string
		n            int
	}{{"priority", "Priority", 4}, {"performance", "Performance", len(all)}, {"weighted", "Weighted", 4}} {
		fmt.Fprintf(&b, "  - name: %s\n    trafficRoutingMethod: %s\n    ttl: 30\n    endpoints:\n", p.name, p.method)
		for i, site := range all[:p.n] {
			fmt.Fprintf(&b, "      - {name: %s, target: %s, alwaysServe: Enabled, weight: %d, priority: %d, endpointLocation: %s}\n",
				site.label, siteAddr(i), 40-10*(i%4), i+1, site.location)
		}
	}
	b.WriteString("records: |\n")
	for line := range strings.Lines(staticText()) {
		b.WriteString("  " + line)
	}
	return b.String()
}
