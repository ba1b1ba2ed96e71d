package healthprobe

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// headerLoad is the response header in which a server reports on itself.
	headerLoad    = "Meridian-Load"
	maxLoadHeader = 200
	// loadIntervals is the number of probe intervals for which a report is used.
	// The timeout is added, so that a report does not expire while a slow probe is running.
	loadIntervals = 3
)

// Load is what a server reports about itself. Each value is optional.
type Load struct {
	Load   *float64 // 1 means full
	Errors *float64 // share of requests that fail
	Rate   *float64 // requests per second
}

// Set parses the value of load, errors or rps. The first two may be percentages.
func (l *Load) Set(key, text string) error {
	var field **float64
	var limit float64
	var allowed string
	switch key {
	case "load":
		field, limit, allowed = &l.Load, 10, "0 and 10, where 1 or 100% means full"
	case "errors":
		field, limit, allowed = &l.Errors, 1, "0 and 1, or 0% and 100%"
	case "rps":
		field, limit, allowed = &l.Rate, 1e9, "0 and 1000000000"
	default:
		return fmt.Errorf("unknown key %q: must be load, errors or rps", key)
	}
	number, isPercent := strings.CutSuffix(text, "%")
	v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if isPercent {
		v /= 100
	}
	if err != nil || !(v >= 0 && v <= limit) || isPercent && key == "rps" {
		return fmt.Errorf("%s %q: must be between %s", key, text, allowed)
	}
	*field = &v
	return nil
}

// ParseLoad returns the valid values of Result.Load, and an error for the first invalid one. The header
// never changes a target's health status.
func ParseLoad(header string) (l Load, first error) {
	if len(header) > maxLoadHeader {
		return l, fmt.Errorf("the header is longer than %d bytes", maxLoadHeader)
	}
	for pair := range strings.FieldsFuncSeq(header, func(r rune) bool { return r == ',' || r == ';' }) {
		key, text, _ := strings.Cut(pair, "=")
		if err := l.Set(strings.ToLower(strings.TrimSpace(key)), strings.TrimSpace(text)); first == nil {
			first = err
		}
	}
	return l, first
}

// loadHeader keeps enough of the header for ParseLoad to notice that it is too long.
func (x *exchange) loadHeader() string {
	text := x.mask(strings.Join(x.response.Header.Values(headerLoad), ", "))
	return strings.Clone(text[:min(len(text), maxLoadHeader+1)])
}

// LoadReport holds the reports in a target's latest probe.
type LoadReport struct {
	At       time.Time
	Lifetime time.Duration
	Servers  []Load // one for each address that has reported
}

// Loads returns the reports of the targets whose latest probe has one.
// Servers has one entry for a host name, or one per reporting address if the target has EachAddress.
func (m *Monitor) Loads() map[TargetID]LoadReport {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := map[TargetID]LoadReport{}
	for _, w := range m.watches.sorted {
		if servers := w.last.loads(); len(servers) > 0 && !w.onStandby() {
			out[w.target.ID] = LoadReport{w.last.At, loadIntervals*w.target.Check.Interval + w.target.Check.Timeout, servers}
		}
	}
	return out
}

func (r *Result) loads() (out []Load) {
	for i := range r.Addresses {
		out = append(out, r.Addresses[i].loads()...)
	}
	if len(r.Addresses) > 0 || r.Load == "" || !r.OK() {
		return out
	}
	if l, _ := ParseLoad(r.Load); l != (Load{}) {
		out = append(out, l)
	}
	return out
}
