package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Signal is an external condition that is checked for a drill: the HTTP status of a URL, or a
// metric compared with a threshold. Exactly one of URL and Metric is set. A signal is green if the
// condition is met, and red if it is not met or cannot be checked.
type Signal struct {
	// Name consists of at most 63 lowercase letters, digits and hyphens.
	Name string `json:"name"`
	// URL is the HTTP or HTTPS address to fetch.
	URL string `json:"url,omitempty"`
	// Status is the HTTP status that the URL must return, from 100 to 599. It defaults to 200.
	Status int `json:"status,omitempty"`
	// Metric is a query that yields the value to check.
	Metric string `json:"metric,omitempty"`
	// Op is the operator in the condition "value Op Threshold". It is <, <=, >, >=, == or !=.
	Op        string  `json:"op,omitempty"`
	Threshold float64 `json:"threshold,omitempty"`
	// Every is the interval between checks, from 100 ms to 5 min. It defaults to 1 s.
	Every time.Duration `json:"every,omitempty"`
	// Failures is the number of consecutive failed checks that abort the drill, from 1 to 100. It
	// defaults to 2.
	Failures int `json:"failures,omitempty"`
}

// Limits and defaults of a Signal.
const (
	minEvery     = 100 * time.Millisecond
	maxEvery     = 5 * time.Minute
	defaultEvery = time.Second
	maxTimeout   = time.Second
	maxURL       = 1024
	maxQuery     = 1024
)

// Interval returns the time between two checks of the signal.
func (s Signal) Interval() time.Duration {
	return cmp.Or(s.Every, defaultEvery)
}

// Timeout returns the time limit for one check, which is at most 1 s. It never exceeds the check
// interval, so checks cannot pile up.
func (s Signal) Timeout() time.Duration { return min(s.Interval(), maxTimeout) }

// FailureThreshold returns the number of consecutive failed checks that abort the drill.
func (s Signal) FailureThreshold() int {
	return cmp.Or(s.Failures, 2)
}

// status returns the expected HTTP status.
func (s Signal) status() int {
	return cmp.Or(s.Status, http.StatusOK)
}

// green reports whether the metric value v satisfies the signal's condition. NaN never does.
func (s Signal) green(v float64) bool {
	if math.IsNaN(v) {
		return false
	}
	switch s.Op {
	case "<":
		return v < s.Threshold
	case "<=":
		return v <= s.Threshold
	case ">":
		return v > s.Threshold
	case ">=":
		return v >= s.Threshold
	case "==":
		return v == s.Threshold
	}
	return s.Op == "!=" && v != s.Threshold
}

// expected formats the expected status or metric condition for messages.
func (s Signal) expected() string {
	if s.URL != "" {
		return strconv.Itoa(s.status())
	}
	return s.Op + " " + formatNumber(s.Threshold)
}

func (s Signal) check(p *problems, at string) {
	p.label(at+".name", s.Name)
	p.add((s.URL == "") == (s.Metric == ""), "%s: exactly one of url and metric must be set", at)
	if s.URL != "" {
		s.checkURL(p, at)
	}
	if s.Metric != "" {
		s.checkMetric(p, at)
	}
	if s.Every != 0 {
		p.duration(at+".every", s.Every, minEvery, maxEvery)
	}
	p.add(s.Failures < 0 || s.Failures > 100, "%s.failures: %d must be between 1 and 100", at, s.Failures)
}

func (s Signal) checkURL(p *problems, at string) {
	p.text(at+".url", s.URL, maxURL)
	p.add(!fetchable(s.URL), "%s.url: %.80q must be an http or https URL without a user name or password", at, s.URL)
	p.add(s.Status != 0 && (s.Status < 100 || s.Status > 599), "%s.status: %d must be between 100 and 599", at, s.Status)
	p.add(s.Op != "" || s.Threshold != 0, "%s: op and threshold can only be used with metric", at)
}

func fetchable(s string) bool {
	u, err := url.Parse(s)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && u.User == nil
}

func (s Signal) checkMetric(p *problems, at string) {
	p.text(at+".metric", s.Metric, maxQuery)
	p.add(!slices.Contains([]string{"<", "<=", ">", ">=", "==", "!="}, s.Op), "%s.op: %.80q must be one of < <= > >= == !=", at, s.Op)
	p.add(math.IsNaN(s.Threshold) || math.IsInf(s.Threshold, 0), "%s.threshold: %v must be a finite number", at, s.Threshold)
	p.add(s.Status != 0, "%s: status can only be used with url", at)
}

// Fetcher fetches the URL of a signal. It must honor ctx and may truncate the body.
type Fetcher interface {
	Fetch(ctx context.Context, url string) (status int, body []byte, err error)
}

// Metrics evaluates the metric query of a signal.
type Metrics interface {
	Value(ctx context.Context, query string) (float64, error)
}

// ParseMetric splits name{label="value",...} into its parts.
func ParseMetric(query string) (name string, labels map[string]string, err error) {
	name, rest, labelled := strings.Cut(strings.TrimSpace(query), "{")
	if !labelled {
		return name, nil, nil
	}
	rest, ok := strings.CutSuffix(rest, "}")
	if !ok {
		return "", nil, fmt.Errorf("metric %q must have the form name or name{label=\"value\",...}", query)
	}
	labels = map[string]string{}
	for pair := range strings.SplitSeq(rest, ",") {
		key, value, ok := strings.Cut(pair, "=")
		if value = strings.TrimSpace(value); !ok || len(value) < 2 || value[0] != '"' || value[len(value)-1] != '"' {
			return "", nil, fmt.Errorf("in metric %q, the selector %q must have the form label=\"value\"", query, pair)
		}
		labels[strings.TrimSpace(key)] = value[1 : len(value)-1]
	}
	return name, labels, nil
}

// Reading is the result of checking a Signal once. Green is true if its condition was met.
type Reading struct {
	Signal string `json:"signal"`
	Green  bool   `json:"green"`
	// Text states the observed and the expected value, or why the check could not be made.
	Text string    `json:"text"`
	At   time.Time `json:"at"`
}

var (
	errNoFetcher = errors.New("this node cannot fetch URLs")
	errNoMetrics = errors.New("this node cannot read metrics")
)

// Reader checks signals. URL checks fail if Fetcher is nil, and metric checks fail if Metrics is
// nil.
type Reader struct {
	Fetcher Fetcher
	Metrics Metrics
}

// Read checks the URL or metric condition of s once, and waits at most s.Timeout() for the result.
func (r Reader) Read(ctx context.Context, s Signal) Reading {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	check := r.measure
	if s.URL != "" {
		check = r.fetch
	}
	green, text := check(ctx, s)
	return Reading{Signal: s.Name, Green: green, Text: shortLine(s.hideQuery(text)), At: time.Now()}
}

// hideQuery removes the query of the signal's URL from a text, because it may hold a credential.
func (s Signal) hideQuery(text string) string {
	if _, query, found := strings.Cut(s.URL, "?"); found {
		return strings.ReplaceAll(text, "?"+query, "")
	}
	return text
}

// public returns the signals as a report shows them.
func (s Signals) public() Signals {
	s.Block, s.Abort = slices.Clone(s.Block), slices.Clone(s.Abort)
	for _, list := range [][]Signal{s.Block, s.Abort} {
		for i := range list {
			list[i].URL = list[i].hideQuery(list[i].URL)
		}
	}
	return s
}

// ReadAll checks the signals concurrently and returns the readings in the order of list.
func (r Reader) ReadAll(ctx context.Context, list []Signal) []Reading {
	out := make([]Reading, len(list))
	var readings sync.WaitGroup
	for i, s := range list {
		readings.Go(func() { out[i] = r.Read(ctx, s) })
	}
	readings.Wait()
	return out
}

func (r Reader) fetch(ctx context.Context, s Signal) (green bool, text string) {
	status, err := 0, errNoFetcher
	if r.Fetcher != nil {
		status, _, err = r.Fetcher.Fetch(ctx, s.URL)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // it would quote the URL, with escapes that hideQuery does not recognize
	}
	if err != nil {
		return false, fmt.Sprintf("%s cannot be read: %v", s.URL, err)
	}
	return status == s.status(), fmt.Sprintf("%s returned %d, expected %s", s.URL, status, s.expected())
}

func (r Reader) measure(ctx context.Context, s Signal) (green bool, text string) {
	v, err := 0.0, errNoMetrics
	if r.Metrics != nil {
		v, err = r.Metrics.Value(ctx, s.Metric)
	}
	if err != nil {
		return false, fmt.Sprintf("%s cannot be read: %v", s.Metric, err)
	}
	return s.green(v), fmt.Sprintf("%s is %s, expected %s", s.Metric, formatNumber(v), s.expected())
}

// formatNumber formats a number with up to four significant digits.
func formatNumber(v float64) string { return strconv.FormatFloat(v, 'g', 4, 64) }
