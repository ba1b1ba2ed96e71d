package healthprobe

import (
	"context"
	"fmt"
	"strings"
)

// Protocol is how a target is probed.
// Azure Traffic Manager has only HTTP, HTTPS and TCP.
type Protocol uint8

// The protocols. Each has a row in spec.
const (
	HTTP Protocol = iota
	HTTPS
	TCP
	GRPC  // over HTTP/2 without TLS
	GRPCS // over TLS
	TLS
	DNS
	ICMP

	protocolCount
)

// Setting is a group of settings that only some protocols take.
type Setting uint16

// The groups of settings.
const (
	SettingPort    Setting = 1 << iota
	SettingTLS             // the probe begins with a TLS handshake
	SettingHeaders         // Host and Headers
	SettingHTTP            // Path, Head, Ranges, Body and StatusOnly
	SettingGRPC            // Service
	SettingDialog
	SettingDNS
)

// protocolSpec declares a protocol.
type protocolSpec struct {
	name     string
	port     uint16 // the default
	settings Setting
	validate func(Check) error // may be nil

	// probe connects with NetProber.dial or NetProber.open, which apply the node's address rules.
	// It either sets the outcome of the exchange, or returns the error that interrupted it.
	probe func(*NetProber, context.Context, *exchange) error
}

// spec returns p's row of the table of protocols, from which the configuration schema, the admin API
// and the error messages are derived.
func (p Protocol) spec() protocolSpec {
	const (
		web    = SettingPort | SettingHeaders | SettingHTTP
		grpc   = SettingPort | SettingHeaders | SettingGRPC
		stream = SettingPort | SettingDialog
	)
	if p >= protocolCount {
		return protocolSpec{name: fmt.Sprintf("Protocol(%d)", uint8(p))}
	}
	return [protocolCount]protocolSpec{
		HTTP:  {"HTTP", 80, web, Check.validateHTTP, (*NetProber).probeHTTP},
		HTTPS: {"HTTPS", 443, web | SettingTLS, Check.validateHTTP, (*NetProber).probeHTTP},
		TCP:   {"TCP", 80, stream, Check.validateDialog, (*NetProber).probeStream},
		GRPC:  {"GRPC", 80, grpc, Check.validateGRPC, (*NetProber).probeGRPC},
		GRPCS: {"GRPCS", 443, grpc | SettingTLS, Check.validateGRPC, (*NetProber).probeGRPC},
		TLS:   {"TLS", 443, stream | SettingTLS, Check.validateDialog, (*NetProber).probeStream},
		DNS:   {"DNS", 53, SettingPort | SettingDNS, Check.validateDNS, (*NetProber).probeDNS},
		ICMP:  {"ICMP", 0, 0, nil, (*NetProber).probeICMP},
	}[p]
}

// protocolKey is a configuration key that only some protocols take.
type protocolKey struct {
	name    string
	group   Setting
	isSet   bool   // in a Check; of several keys for the same field, only the first says so
	subject string // for the error of Check.Validate
}

// protocolKeys returns the table from which both documents and checks are validated.
func (c Check) protocolKeys() [13]protocolKey {
	return [...]protocolKey{
		{name: "port", group: SettingPort},
		{"path", SettingHTTP, c.Path != "", "a path"},
		{"method", SettingHTTP, c.Head, "method HEAD or statusOnly"},
		{"statusOnly", SettingHTTP, c.StatusOnly, "method HEAD or statusOnly"},
		{"expectedStatusCodeRanges", SettingHTTP, len(c.Ranges) > 0, "a status range"},
		{"expectedBody", SettingHTTP, c.Body.isSet(), "matching the response body"},
		{"customHeaders", SettingHeaders, c.Host != "" || len(c.Headers) > 0, "a header"},
		{"grpcService", SettingGRPC, c.Service != "", "a gRPC service"},
		{"greeting", SettingDialog, c.Dialog != Dialog{}, "send or expect"},
		{name: "send", group: SettingDialog},
		{name: "sendHex", group: SettingDialog},
		{name: "expect", group: SettingDialog},
		{"dns", SettingDNS, c.DNS.Name != "", "a DNS query"},
	}
}

// validateSettings rejects the settings that the protocol does not use.
func (c Check) validateSettings() error {
	for _, k := range c.protocolKeys() {
		if k.isSet && !c.Protocol.Takes(k.group) {
			return fmt.Errorf("%s requires protocol %s, not %s", k.subject, ProtocolsWith(k.group), c.Protocol)
		}
	}
	return nil
}

// UnusedKeys yields the configuration keys that p does not take, with their groups.
func (p Protocol) UnusedKeys(yield func(string, Setting) bool) {
	for _, k := range (Check{}).protocolKeys() {
		if !p.Takes(k.group) && !yield(k.name, k.group) {
			return
		}
	}
}

// ProtocolNames returns the names of all protocols.
func ProtocolNames() []string { return namesWith(0) }

// ProtocolsWith names the protocols that take s, as in "HTTP or HTTPS".
func ProtocolsWith(s Setting) string {
	names := namesWith(s)
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " or " + names[last]
	}
	return strings.Join(names, "")
}

func namesWith(s Setting) (names []string) {
	for p := range protocolCount {
		if p.Takes(s) {
			names = append(names, p.String())
		}
	}
	return names
}

// ParseProtocol reads a protocol's name, in upper case as Azure has it.
func ParseProtocol(s string) (Protocol, error) {
	for p := range protocolCount {
		if s == p.String() {
			return p, nil
		}
	}
	return 0, fmt.Errorf("protocol %q: must be %s", s, ProtocolsWith(0))
}

// String returns the protocol's name.
func (p Protocol) String() string { return p.spec().name }

// DefaultPort returns the usual port, or 0 if the protocol has no ports.
func (p Protocol) DefaultPort() uint16 { return p.spec().port }

// Takes reports whether p uses the settings s.
func (p Protocol) Takes(s Setting) bool { return p.spec().settings&s == s }

// IsHTTP reports whether p is HTTP or HTTPS.
func (p Protocol) IsHTTP() bool { return p.Takes(SettingHTTP) }

// UsesTLS reports whether probes begin with a TLS handshake.
func (p Protocol) UsesTLS() bool { return p.Takes(SettingTLS) }

// MarshalText implements encoding.TextMarshaler.
func (p Protocol) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p Protocol) validate() error {
	_, err := ParseProtocol(p.String())
	return err
}
