package healthprobe

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

func goodCheck() Check {
	return Check{
		Protocol: HTTPS, Port: 443, Path: "/status?deep=1", Host: "shop.example.com:8443",
		Headers: []Header{{"X-Probe", "1"}}, Ranges: []StatusRange{{200, 202}},
		Interval: 10 * time.Second, Timeout: 5 * time.Second, Tolerated: 3, Rise: 2, ServerName: "shop.example.com",
	}
}

func TestChecksAreChecked(t *testing.T) {
	if err := goodCheck().Validate(); err != nil {
		t.Errorf("the good one: %v", err)
	}
	for _, tc := range []struct {
		name   string
		change func(*Check)
		want   string // in the message: the value and the range
	}{
		{"protocol", func(c *Check) { c.Protocol = 9 }, `"Protocol(9)": must be HTTP, HTTPS, TCP, GRPC, GRPCS, TLS, DNS or ICMP`},
		{"port", func(c *Check) { c.Port = 0 }, "port 0: must be between 1 and 65535"},
		{"interval", func(c *Check) { c.Interval = 999 * time.Millisecond }, "interval 999ms: must be between 1s and 10m0s"},
		{"interval above", func(c *Check) { c.Interval = time.Hour }, "interval 1h0m0s"},
		{"timeout", func(c *Check) { c.Timeout = time.Millisecond }, "timeout 1ms: must be between 100ms"},
		{"timeout above", func(c *Check) { c.Timeout = 11 * time.Second }, "timeout 11s: must be between 100ms and the interval (10s)"},
		{"tolerated", func(c *Check) { c.Tolerated = 10 }, "toleratedNumberOfFailures 10: must be between 0 and 9"},
		{"negative", func(c *Check) { c.Tolerated = -1 }, "toleratedNumberOfFailures -1"},
		{"rise", func(c *Check) { c.Rise = 11 }, "rise 11: must be between 0 and 10"},
		{"failback", func(c *Check) { c.Failback = 2 }, "failback 2: must be auto or manual"},
		{"initial", func(c *Check) { c.Initial = 3 }, "initial 3: must be serve or wait"},
		{"verify", func(c *Check) { c.Verify = 3 }, "verify 3: must be full, chain or none"},
		{"hold-down", func(c *Check) { c.HoldDown.Start = 2 * time.Hour }, "hold-down start 2h0m0s: must be between 1s and 1h"},
		{"hold-down most", func(c *Check) { c.HoldDown.Start, c.HoldDown.Most = time.Minute, time.Second }, "hold-down maximum 1s: must be between the start value (1m0s)"},
		{"hold-down memory", func(c *Check) { c.HoldDown.Memory = time.Millisecond }, "hold-down memory 1ms"},
		{"no path", func(c *Check) { c.Path = "" }, `path "": must begin with exactly one slash`},
		{"scheme-relative path", func(c *Check) { c.Path = "//evil" }, `path "//evil"`},
		{"path with space", func(c *Check) { c.Path = "/a b" }, "must not contain a space"},
		{"path that splits the request", func(c *Check) { c.Path = "/a\r\nX: y" }, "path"},
		{"long path", func(c *Check) { c.Path = "/" + strings.Repeat("x", 2048) }, "path is 2049 bytes long; the limit is 2048"},
		{"headers", func(c *Check) { c.Headers = make([]Header, 9) }, "9 custom headers: at most 8 are allowed"},
		{"host among headers", func(c *Check) { c.Headers[0].Name = "Host" }, "Host has a separate setting"},
		{"framing header", func(c *Check) { c.Headers[0].Name = "Transfer-Encoding" }, `custom header "Transfer-Encoding"`},
		{"header name", func(c *Check) { c.Headers[0].Name = "a b" }, `custom header name "a b"`},
		{"header that splits the request", func(c *Check) { c.Headers[0].Value = "1\r\nX: y" }, `value "1\r\nX: y"`},
		{"ranges", func(c *Check) { c.Ranges = make([]StatusRange, 9) }, "9 status ranges: at most 8 are allowed"},
		{"range", func(c *Check) { c.Ranges[0] = StatusRange{200, 99} }, "status range 200-99: must be within 100 to 999"},
		{"wildcard host, as in Azure", func(c *Check) { c.Host = "*.example.com" }, `host header "*.example.com"`},
		{"server name", func(c *Check) { c.ServerName = "a:1" }, `server name "a:1"`},
		{"TCP with a path", func(c *Check) { c.Protocol = TCP }, "a path requires protocol HTTP or HTTPS, not TCP"},
	} {
		check := goodCheck()
		tc.change(&check)
		if err := check.Validate(); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want it to say %q", tc.name, err, tc.want)
		}
	}
}

func TestAllMistakesAtOnce(t *testing.T) {
	err := Check{Tolerated: 99, Rise: 99, Path: "x", Headers: make([]Header, 9)}.Validate()
	for _, want := range []string{"port", "interval", "tolerated", "rise", "path", "headers"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want it to speak of %s too", err, want)
		}
	}
}

func TestTargetsAreChecked(t *testing.T) {
	good := Target{ID: "t", Host: "h", Check: goodCheck()}
	for name, change := range map[string]func(*Target){
		"no id":    func(t *Target) { t.ID = "" },
		"long id":  func(t *Target) { t.ID = TargetID(strings.Repeat("x", 513)) },
		"no place": func(t *Target) { t.Host = "" },
		"host":     func(t *Target) { t.Host = strings.Repeat("x", 254) },
		"check":    func(t *Target) { t.Check.Port = 0 },
	} {
		bad := good
		change(&bad)
		if err := bad.Validate(); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
	if err := good.Validate(); err != nil {
		t.Errorf("the good one: %v", err)
	}
}

func TestServerName(t *testing.T) {
	for _, tc := range []struct {
		target Target
		want   string
	}{
		{Target{Host: "h.example.com", Check: Check{ServerName: "sni.example.com", Host: "x"}}, "sni.example.com"},
		{Target{Host: "h.example.com", Check: Check{Host: "shop.example.com:8443"}}, "shop.example.com"},
		{Target{Host: "h.example.com", Check: Check{Host: "[2001:db8::1]"}}, "2001:db8::1"},
		{Target{Host: "h.example.com"}, "h.example.com"},
		{Target{Addr: netip.MustParseAddr("fe80::1%lo")}, "fe80::1"},
	} {
		if got := tc.target.serverName(); got != tc.want {
			t.Errorf("%+v: got %q want %q", tc.target, got, tc.want)
		}
	}
}

// Every reason is exactly one of success, failure and unknown, and silence is
// never an answer.
func TestReasons(t *testing.T) {
	for r, want := range map[Reason]string{
		ReasonOK: "ok answered", ReasonUnchecked: "unknown", ReasonRefused: "failure answered", ReasonReset: "failure answered",
		ReasonClosed: "failure answered", ReasonStatus: "failure answered", ReasonTLSExpired: "failure answered",
		ReasonTLSNotYetValid: "failure answered", ReasonTLSNameMismatch: "failure answered",
		ReasonTLSUnknownAuthority: "failure answered", ReasonTLSAlert: "failure answered", ReasonTLSFailed: "failure answered",
		ReasonProtocol: "failure answered", ReasonHeadersTooLarge: "failure answered", ReasonTimeoutTLS: "failure answered",
		ReasonTimeoutHeaders: "failure answered", ReasonTimeoutBody: "failure answered", ReasonTimeoutConnect: "failure",
		ReasonUnreachable: "failure", ReasonTimeoutResolve: "unknown", ReasonDNSFailure: "unknown", ReasonNoAddress: "unknown",
		ReasonNXDomain: "failure", ReasonNoData: "failure", ReasonAliasLoop: "failure", ReasonUnresolvable: "failure",
		ReasonNoRoute: "unknown", ReasonLocal: "unknown", ReasonCanceled: "unknown", ReasonPanic: "unknown", "": "unknown",
	} {
		got := []string{}
		for _, is := range []struct {
			yes  bool
			word string
		}{{r == ReasonOK, "ok"}, {r.Failure(), "failure"}, {r.Unknown(), "unknown"}, {r.Answered(), "answered"}} {
			if is.yes {
				got = append(got, is.word)
			}
		}
		if s := strings.Join(got, " "); s != want {
			t.Errorf("%q: got %q want %q", r, s, want)
		}
	}
}
