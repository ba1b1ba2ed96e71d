package healthprobe

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// Limits of a check. They match Azure's, except that shorter intervals and timeouts are
// allowed. Azure probes every 10 or 30 seconds.
const (
	MaxHeaders   = 8
	MaxRanges    = 8
	MaxTolerated = 9
	MaxRise      = 10
	MinInterval  = time.Second
	MaxInterval  = 10 * time.Minute
	MinTimeout   = 100 * time.Millisecond

	MinFastInterval = 100 * time.Millisecond

	maxPath       = 2048 // bytes
	maxService    = 512  // bytes
	maxHeaderSize = 4096 // bytes of one value
)

// Check configures how a target is probed and how the results determine its health. The
// zero values of Rise, Ranges and HoldDown select their defaults.
type Check struct {
	Protocol    Protocol
	Port        uint16
	Path        string        // HTTP(S): absolute, with query; empty for other protocols
	Host        string        // HTTP(S) and gRPC: Host header, "name" or "name:port"; defaults to the target's name
	OtherHosts  []string      // tried in order if the server rejects Host
	Headers     []Header      // HTTP(S) and gRPC: at most 8, never Host
	Ranges      []StatusRange // HTTP(S) statuses that count as success; defaults to 200 only
	Body        BodyMatch     // HTTP(S): conditions for the response body
	Head        bool          // HTTP(S): send HEAD instead of GET
	StatusOnly  bool          // HTTP(S): ignore malformed headers, and do not read the body
	Dialog      Dialog        // TCP and TLS
	DNS         DNSQuery
	Values      []NamedValue  // inserted into Headers and Dialog.Send when they are sent
	Service     string        // gRPC: service to check; empty for the server as a whole
	Interval    time.Duration // 1s .. 10m, between the starts of two probes
	Timeout     time.Duration // 100ms .. Interval, for the whole probe
	Tolerated   int           // consecutive failures tolerated before the target is down, 0 to 9
	Rise        int           // consecutive successes before the target is up, 1 to 10; default 1
	Failback    Failback
	HoldDown    HoldDown
	Verify      Verify
	ServerName  string // TLS: SNI and certificate name; defaults to the Host header, then the target's name
	AllowLegacy bool   // TLS: accept old versions and ciphers
	Initial     Initial
	Gateway     bool // the target is one of our gateways: if it reports that it is disabled, it counts as up

	// FastInterval is the time between probes while a failure is suspected but not yet
	// confirmed, from MinFastInterval to Interval. Zero keeps all probes on the schedule.
	FastInterval time.Duration
}

// Header is a request header.
type Header struct{ Name, Value string }

// Validate reports everything wrong with c, joined.
func (c Check) Validate() error {
	errs := []error{
		c.Protocol.validate(),
		c.validateTiming(),
		between("toleratedNumberOfFailures", c.Tolerated, 0, MaxTolerated),
		between("rise", c.Rise, 0, MaxRise),
		oneOf("failback", c.Failback, FailbackManual, "auto or manual"),
		oneOf("initial", c.Initial, InitialServe, "serve or wait"),
		c.HoldDown.validate(),
	}
	if c.Port == 0 && c.Protocol.Takes(SettingPort) {
		errs = append(errs, errors.New("port 0: must be between 1 and 65535"))
	}
	if validate := c.Protocol.spec().validate; validate != nil {
		errs = append(errs, validate(c))
	}
	errs = append(errs, c.validateSettings(), c.validateNames(), validateEach("custom headers", c.Headers, MaxHeaders))
	return errors.Join(errs...)
}

func between(name string, got, low, high int) error {
	if got < low || got > high {
		return fmt.Errorf("%s %d: must be between %d and %d", name, got, low, high)
	}
	return nil
}

// oneOf checks a setting with a few values, the last of which is last.
func oneOf[T ~uint8](name string, got, last T, want string) error {
	if got > last {
		return fmt.Errorf("%s %d: must be %s", name, uint8(got), want)
	}
	return nil
}

func (c Check) validateTiming() error {
	if c.Interval < MinInterval || c.Interval > MaxInterval {
		return fmt.Errorf("interval %v: must be between %v and %v", c.Interval, MinInterval, MaxInterval)
	}
	if c.Timeout < MinTimeout || c.Timeout > c.Interval {
		return fmt.Errorf("timeout %v: must be between %v and the interval (%v)", c.Timeout, MinTimeout, c.Interval)
	}
	if c.FastInterval != 0 && (c.FastInterval < MinFastInterval || c.FastInterval > c.Interval) {
		return fmt.Errorf("fast interval %v: must be between %v and the interval (%v)", c.FastInterval, MinFastInterval, c.Interval)
	}
	return nil
}

// validateEach validates the length of a list and each of its entries.
func validateEach[T interface{ validate() error }](what string, list []T, most int) error {
	if len(list) > most {
		return fmt.Errorf("%d %s: at most %d are allowed", len(list), what, most)
	}
	for _, entry := range list {
		if err := entry.validate(); err != nil {
			return err
		}
	}
	return nil
}

func (h Header) validate() error {
	switch strings.ToLower(h.Name) {
	case "host", "connection", "content-length", "transfer-encoding", "upgrade", "te", "trailer":
		return fmt.Errorf("custom header %q: connection and framing headers cannot be set, and Host has a separate setting", h.Name)
	}
	if !httpguts.ValidHeaderFieldName(h.Name) {
		return fmt.Errorf("custom header name %.80q: must be a valid HTTP token (RFC 9110 §5.6.2)", h.Name)
	}
	if len(h.Value) > maxHeaderSize || !httpguts.ValidHeaderFieldValue(h.Value) {
		return fmt.Errorf("custom header %q: value %.80q must be a single line of at most %d printable bytes", h.Name, h.Value, maxHeaderSize)
	}
	return nil
}

func (c Check) validateNames() error {
	if err := oneOf("verify", c.Verify, VerifyNone, "full, chain or none"); err != nil {
		return err
	}
	if c.Host != "" && !httpguts.ValidHostHeader(c.Host) || strings.ContainsAny(c.Host, "*/ ") || len(c.Host) > maxHostName+6 {
		return fmt.Errorf("host header %.80q: must be a host name with an optional port", c.Host)
	}
	addr, _ := netip.ParseAddr(c.ServerName) // the URL of a backend may have an IPv6 address
	if len(c.ServerName) > maxHostName || !addr.IsValid() && strings.ContainsAny(c.ServerName, "*/: ") {
		return fmt.Errorf("server name %.80q: must be a host name", c.ServerName)
	}
	return nil
}

// header returns the headers of the check, which replace those of the prober.
func (c Check) header() http.Header {
	out := make(http.Header)
	for _, h := range c.Headers {
		out.Add(h.Name, c.expand(h.Value))
	}
	if c.Gateway && out[headerProbe] == nil {
		out.Set(headerProbe, "1")
	}
	return out
}

// NoticesBackup reports whether the check fails if BGP routes it to the backup of a gateway.
// TCP and gRPC checks do not, and neither do those of an endpoint whose target is a gateway's address.
// Such checks are sent to the gateway's address in the cluster instead.
func (c Check) NoticesBackup() bool { return c.Gateway && c.Protocol.IsHTTP() }

// rise is the number of successes in a row that mean up.
func (c Check) rise() int { return max(c.Rise, 1) }

// Failback determines how a target that is down returns to service.
type Failback uint8

// The failback modes.
const (
	FailbackAuto   Failback = iota // by successful probes
	FailbackManual                 // by an operator's Release
)

// Initial is the state of a target before its health is known.
type Initial uint8

// The initial states.
const (
	InitialAuto  Initial = iota // Unchecked, but behind its peers if it was added while one of them worked
	InitialWait                 // Down until the first success
	InitialServe                // Unchecked, which serves (Azure)
)

// DetectionRange returns the best-case and the worst-case time to detect a failure. At best, it starts just
// before a probe, and probes fail immediately. At worst, it starts just after a probe, and probes time out.
// fast is zero without a FastInterval.
func DetectionRange[T time.Duration | float64](interval, fast, timeout T, tolerated int) (best, worst T) {
	best = T(tolerated) * cmp.Or(fast, interval)
	return best, best + interval + timeout + fast
}

// DetectionTime returns the longest time from a failure until a node votes down, leaving out the extra
// FastInterval for which it waits before it repeats a slow probe.
func (c Check) DetectionTime() time.Duration {
	_, worst := DetectionRange(c.Interval, c.FastInterval, c.Timeout, c.Tolerated)
	return worst - c.FastInterval
}
