package load

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"meridian/internal/autoscale"
	"meridian/internal/text/shorten"
)

const (
	// queryTimeout is how long a Prometheus server may take to respond.
	queryTimeout = 10 * time.Second
	// maxResponse is the maximum size of a response in bytes, enough for 180 series of 720
	// grains.
	maxResponse = 4 << 20
	// maxErrorText is the number of bytes to which the server's error messages are
	// truncated.
	maxErrorText = 400
)

// ErrPartial marks a result that may be missing series or samples, for example because
// one store behind the server did not respond.
var ErrPartial = errors.New("the result may be incomplete")

// Prometheus runs the queries of autoscale rules on Prometheus servers.
type Prometheus struct {
	via    http.RoundTripper
	secret func(name string) (value string, known bool)
}

// NewPrometheus returns a Prometheus. secret looks up the credentials that a series names.
func NewPrometheus(via http.RoundTripper, secret func(name string) (value string, known bool)) *Prometheus {
	return &Prometheus{via: via, secret: secret}
}

// Query fetches the cells of a series from a Prometheus server, for the window that
// ends at now and without the grain in progress. The query is evaluated at the end of
// each grain, and each series in the result counts as one unit. Only the node that
// scales a location calls Query. If the server reports that the result may be
// incomplete, Query returns the cells together with an error that wraps ErrPartial.
func (p *Prometheus) Query(ctx context.Context, s autoscale.Series, window time.Duration, now time.Time) ([]autoscale.Cell, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	end := now.UTC().Truncate(s.Grain)
	first := end.Add(s.Grain - window.Truncate(s.Grain))
	r, err := p.request(ctx, s, first, end)
	if err != nil {
		return nil, err
	}
	found, err := p.send(r)
	if err != nil {
		return nil, fmt.Errorf("querying the Prometheus server %s: %w", r.URL.Host, err)
	}
	return found.cells(first, end, s.Grain), found.partial()
}

// request builds a range query from first to end.
func (p *Prometheus) request(ctx context.Context, s autoscale.Series, first, end time.Time) (*http.Request, error) {
	server, err := url.Parse(s.URL)
	if err != nil {
		return nil, errors.New("the url of the Prometheus server is not a valid URL") // the URL is not quoted, because it may contain a password
	}
	to := server.JoinPath("api/v1/query_range")
	form := to.Query()
	form.Set("query", s.Query)
	form.Set("start", first.Format(time.RFC3339Nano))
	form.Set("end", end.Format(time.RFC3339Nano))
	form.Set("step", strconv.FormatFloat(s.Grain.Seconds(), 'f', -1, 64))
	form.Set("timeout", queryTimeout.String())
	to.RawQuery = form.Encode()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	if err != nil || s.Scheme == "" {
		return r, err
	}
	secret, known := p.secret(s.Secret)
	if !known {
		return nil, fmt.Errorf("querying the Prometheus server %s: secret %q is not set; set it with `meridian secret set %[2]s`", to.Host, s.Secret)
	}
	r.Header.Set("Authorization", s.Scheme+" "+secret)
	return r, nil
}

// rangeResponse is the response of a Prometheus server to a range query.
type rangeResponse struct {
	Status    string
	ErrorType string
	Error     string
	Warnings  []string
	IsPartial bool // set by VictoriaMetrics instead of a warning
	Data      struct {
		ResultType string
		Result     []struct{ Values []point }
	}
}

// partial returns an error if the server reports that the result may be incomplete.
func (a *rangeResponse) partial() error {
	switch {
	case len(a.Warnings) > 0:
		return fmt.Errorf("%w: the server warns: %s", ErrPartial, cut(strings.Join(a.Warnings, "; ")))
	case a.IsPartial:
		return ErrPartial
	}
	return nil
}

// point is a value at a time, in JSON [1700000000.5,"12.5"].
type point struct {
	at    time.Time
	value float64
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *point) UnmarshalJSON(data []byte) error {
	var seconds float64
	var text string
	if err := json.Unmarshal(data, &[]any{&seconds, &text}); err != nil {
		return err
	}
	p.at = time.UnixMilli(int64(math.Round(seconds * 1000)))
	var err error
	p.value, err = strconv.ParseFloat(text, 64)
	return err
}

// send sends a query and decodes the response. It does not follow redirects, which
// could send the credentials to another server.
func (p *Prometheus) send(r *http.Request) (*rangeResponse, error) {
	client := http.Client{Transport: p.via, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(r)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, errors.New("the request timed out")
	}
	if err != nil {
		return nil, errors.Unwrap(err) // without the URL, which is long
	}
	defer func() { _ = resp.Body.Close() }() // read only
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	if err != nil {
		return nil, fmt.Errorf("reading the response: %w", err)
	}
	if len(body) > maxResponse {
		return nil, fmt.Errorf("the response is larger than %d bytes; use a query that returns fewer series", maxResponse)
	}
	var a rangeResponse
	err = json.Unmarshal(body, &a)
	switch {
	case err == nil && a.Status == "error":
		return nil, fmt.Errorf("%s: %s", cmp.Or(a.ErrorType, resp.Status), cut(a.Error))
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("the server responded with %s instead of 200 OK", resp.Status)
	case err != nil:
		return nil, fmt.Errorf("decoding the response: %w", err)
	case a.Status != "success" || a.Data.ResultType != "matrix":
		return nil, fmt.Errorf("the response has status %q and result type %q; expected \"success\" and \"matrix\"", cut(a.Status), cut(a.Data.ResultType))
	}
	return &a, nil
}

func cut(text string) string {
	if short := shorten.To(text, maxErrorText); short != text {
		return short + " …"
	}
	return text
}

// cells merges the series of a response into one cell for each grain that ends between
// first and end. NaN and infinite values are treated as missing.
func (a *rangeResponse) cells(first, end time.Time, grain time.Duration) []autoscale.Cell {
	grains := make([][]float64, end.Sub(first)/grain+1)
	for _, unit := range a.Data.Result {
		for _, p := range unit.Values {
			if !math.IsNaN(p.value) && !math.IsInf(p.value, 0) && !p.at.Before(first) && !p.at.After(end) {
				i := p.at.Sub(first) / grain
				grains[i] = append(grains[i], p.value)
			}
		}
	}
	var out []autoscale.Cell
	for i, values := range grains {
		if len(values) > 0 {
			out = append(out, cellOf(first.Add(time.Duration(i-1)*grain), values))
		}
	}
	return out
}
