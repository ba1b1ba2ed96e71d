package cache

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// revalidationPeriod is how long a stale response is kept if it has a validator.
const revalidationPeriod = time.Hour

// Rules are the operator's settings for Transaction.RoundTrip.
type Rules struct {
	DefaultTTL   time.Duration // lifetime of a response that does not state one
	MaxTTL       time.Duration // maximum time for which a stored response is fresh
	StaleIfError time.Duration // applies to responses without a stale-if-error directive
}

// listMembers splits header lines at the commas that are outside quoted strings.
func listMembers(lines []string) (members []string) {
	add := func(s string) {
		if s = strings.TrimSpace(s); s != "" {
			members = append(members, s)
		}
	}
	for _, line := range lines {
		start, quoted := 0, false
		for i := 0; i < len(line); i++ {
			switch c := line[i]; {
			case c == '\\' && quoted:
				i++
			case c == '"':
				quoted = !quoted
			case c == ',' && !quoted:
				add(line[start:i])
				start = i + 1
			}
		}
		add(line[start:])
	}
	return members
}

// directives holds the first value of each Cache-Control directive.
type directives map[string]string

func parseDirectives(h http.Header) directives {
	if h["Cache-Control"] == nil {
		if strings.EqualFold(h.Get("Pragma"), "no-cache") {
			return directives{"no-cache": ""}
		}
		return nil
	}
	d := directives{}
	for _, member := range listMembers(h["Cache-Control"]) {
		name, value, _ := strings.Cut(member, "=")
		if name = strings.ToLower(strings.TrimSpace(name)); !d.has(name) {
			d[name] = strings.Trim(value, `"`)
		}
	}
	return d
}

// has reports whether any of the directives is present.
func (d directives) has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { _, ok := d[name]; return ok })
}

// seconds parses delta-seconds (RFC 9111 §1.2.2). An invalid value is 0.
func seconds(s string) time.Duration {
	if s == "" {
		return 0
	}
	n, _ := strconv.ParseUint(s, 10, 31) // an overflow returns the maximum
	return time.Duration(n) * time.Second
}

// headerDate parses a header with a single HTTP date. It is stricter than http.ParseTime,
// but ignores case (RFC 9111 §4.2).
func headerDate(h http.Header, name string) (time.Time, bool) {
	if lines := h[name]; len(lines) == 1 {
		for _, layout := range []string{http.TimeFormat, "Monday, 02-Jan-06 15:04:05 GMT", time.ANSIC} {
			t, err := time.Parse(layout, strings.ToUpper(lines[0]))
			_, written, _ := strings.Cut(lines[0], " ")
			_, canonical, _ := strings.Cut(t.Format(layout), " ")
			if err == nil && strings.EqualFold(written, canonical) {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// setFreshness computes the age and lifetime of a response (RFC 9111 §4.2).
func (e *entry) setFreshness(rules Rules, sent, received time.Time) {
	date, ok := headerDate(e.header, "Date")
	if !ok {
		date = received
	}
	var age time.Duration
	if values := listMembers(e.header["Age"]); len(values) > 0 {
		age = seconds(values[0])
	}
	age = max(received.Sub(date).Truncate(time.Second), age+received.Sub(sent)) // Date has no fractions of a second
	age = min(age, (1<<31)*time.Second)
	e.created, e.lifetime = received.Add(-age), 0
	switch d := parseDirectives(e.header); {
	case d.has("no-cache"):
	case d.has("s-maxage"):
		e.lifetime = seconds(d["s-maxage"])
	case d.has("max-age"):
		e.lifetime = seconds(d["max-age"])
	case e.header["Expires"] != nil:
		if expires, ok := headerDate(e.header, "Expires"); ok {
			e.lifetime = max(0, expires.Sub(date))
		}
	default:
		if rules.DefaultTTL > 0 {
			e.statesNoLifetime, e.lifetime = true, age+rules.DefaultTTL
		}
	}
	e.lifetime = min(e.lifetime, age+rules.MaxTTL)
}

// ttl returns how long e remains fresh. It is negative if e is stale.
func (e *entry) ttl(now time.Time) time.Duration { return e.lifetime - now.Sub(e.created) }

// satisfies reports whether e can be served without contacting the backend (RFC 9111 §5.2.1).
func (e *entry) satisfies(request directives, now time.Time) bool {
	ttl := e.ttl(now)
	switch {
	case request.has("no-cache"), request.has("max-age") && now.Sub(e.created) >= seconds(request["max-age"]):
		return false
	case ttl > seconds(request["min-fresh"]):
		return true
	case !request.has("max-stale") || request.has("min-fresh"):
		return false
	}
	return !parseDirectives(e.header).has("no-cache", "must-revalidate", "proxy-revalidate", "s-maxage") &&
		(request["max-stale"] == "" || -ttl <= seconds(request["max-stale"]))
}

// stalePeriod returns how long e may be served stale under a directive of RFC 5861.
// A response with no-cache, must-revalidate or proxy-revalidate is never served stale, even if it has
// that directive. The directive s-maxage disables only the fallback.
func (e *entry) stalePeriod(directive string, fallback time.Duration) time.Duration {
	switch d := parseDirectives(e.header); {
	case d.has("no-cache", "must-revalidate", "proxy-revalidate"):
		return 0
	case d.has(directive):
		return seconds(d[directive])
	case d.has("s-maxage"): // RFC 9111 §5.2.2.10
		return 0
	}
	return fallback
}

func (e *entry) hasValidator() bool {
	return e.status == http.StatusOK && (e.header["Etag"] != nil || e.header["Last-Modified"] != nil)
}

// retention returns how long e is worth keeping.
func (e *entry) retention(rules Rules, now time.Time) time.Duration {
	keep := e.ttl(now) + max(e.stalePeriod("stale-while-revalidate", 0), e.stalePeriod("stale-if-error", rules.StaleIfError))
	if e.hasValidator() {
		return max(keep, max(0, e.ttl(now))+revalidationPeriod)
	}
	return keep
}

// unsuitable returns why a response cannot be stored under any rules, or "".
func unsuitable(resp *http.Response) string {
	h := resp.Header
	switch {
	case resp.StatusCode < 200 || resp.StatusCode > 599 || slices.Contains([]int{206, 304, 412, 416, 428, 429, 431, 511}, resp.StatusCode):
		return "status" // these describe one request and not the resource
	case h["Set-Cookie"] != nil:
		return "set-cookie"
	case h["Www-Authenticate"] != nil || h["Authentication-Info"] != nil:
		return "authorization"
	case slices.Contains(varyNames(h), "*"):
		return "vary"
	case isStream(h.Get("Content-Type")) || len(resp.Trailer) > 0:
		return "stream"
	case resp.ContentLength > MaxBody:
		return "too-large"
	}
	return ""
}

func isStream(mediaType string) bool {
	return containsAny(strings.ToLower(mediaType), "text/event-stream", "application/grpc", "application/x-ndjson", "multipart/x-mixed-replace")
}

func containsAny(s string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(s, part) })
}

// refusesCDN reports whether a response may not be reused by a CDN (RFC 9213). Its
// Cache-Control header is then meant for browsers. A lifetime for CDNs is not used, because
// it assumes that the operator purges the CDN.
// The directives private, no-store and no-cache in CDN-Cache-Control prevent storing.
func refusesCDN(h http.Header) bool {
	return parseDirectives(http.Header{"Cache-Control": h["Cdn-Cache-Control"]}).has("private", "no-store", "no-cache")
}

// forbidden returns why RFC 9111 §3 does not let a shared cache store a response, or "".
func forbidden(resp *http.Response, authorized bool) string {
	switch d := parseDirectives(resp.Header); {
	case d.has("must-understand") && http.StatusText(resp.StatusCode) == "":
		return "status"
	case d.has("no-store") && !d.has("must-understand"):
		return "no-store"
	case d.has("private"), refusesCDN(resp.Header):
		return "private"
	case authorized && !d.has("public", "s-maxage", "must-revalidate"):
		return "authorization"
	case d.has("public", "s-maxage", "max-age") || resp.Header["Expires"] != nil:
	case !slices.Contains([]int{200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501}, resp.StatusCode): // RFC 9110 §15.1
		return "status"
	}
	return ""
}
