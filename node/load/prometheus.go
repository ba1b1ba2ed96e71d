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
	"meridian/node/replica"
)

const (
	// queryTime is how long a Prometheus server may take to answer.
	queryTime = 10 * time.Second
	// maxAnswer is the most bytes of its answer: 180 series of 720 grains.
	maxAnswer = 4 << 20
	// maxFault is the most bytes shown of its error messages.
	maxFault = 400
)

// ErrPartial marks a result that may lack series or samples, for example because
// one store behind the server did not respond.
var ErrPartial = errors.New("the result may be incomplete")

// Query asks a Prometheus server for the cells of a series in the window that
// ends at now, without the grain in progress. The query is evaluated at the end
// of each grain, and each series of the answer is a unit. Only the node that
// acts on a location asks for it. If the server reports that the result may be
// incomplete, Query returns the cells together with an error that wraps ErrPartial.
func (l *Load) Query(ctx context.Context, s autoscale.Series, window time.Duration, now time.Time) ([]autoscale.Cell, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	end := now.UTC().Truncate(s.Grain)
	first := end.Add(s.Grain - window.Truncate(s.Grain))
	r, err := l.request(ctx, s, first, end)
	if err != nil {
		return nil, err
	}
	found, err := ask(r)
	if err != nil {
		return nil, fmt.Errorf("asking the Prometheus server %s: %w", r.URL.Host, err)
	}
	return found.cells(first, end, s.Grain), found.partial()
}

// request makes a request for the values of a query from first to end.
func (l *Load) request(ctx context.Context, s autoscale.Series, first, end time.Time) (*http.Request, error) {
	server, err := url.Parse(s.URL)
	if err != nil {
		return nil, errors.New("url of a Prometheus server: not a URL") // without the text: it may have a password
	}
	to := server.JoinPath("api/v1/query_range")
	form := to.Query()
	form.Set("query", s.Query)
	form.Set("start", first.Format(time.RFC3339Nano))
	form.Set("end", end.Format(time.RFC3339Nano))
	form.Set("step", strconv.FormatFloat(s.Grain.Seconds(), 'f', -1, 64))
	form.Set("timeout", queryTime.String())
	to.RawQuery = form.Encode()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	if err != nil || s.Scheme == "" {
		return r, err
	}
	secret, known := l.secret(s.Secret)
	if !known {
		return nil, fmt.Errorf("asking the Prometheus server %s: no secret has the name %q: want it there first (meridian secret set %[2]s)", to.Host, s.Secret)
	}
	r.Header.Set("Authorization", s.Scheme+" "+secret)
	return r, nil
}

// answer is what a Prometheus server returns for a range of times.
type answer struct {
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
func (a *answer) partial() error {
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

// ask sends a request. Redirects are not followed: they could lead anywhere, with
// the credentials.
func ask(r *http.Request) (*answer, error) {
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(r)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, errors.New("no answer in time")
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, failed.Err // without the URL, which is long
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err != nil {
		return nil, fmt.Errorf("reading the answer: %w", err)
	}
	if len(body) > maxAnswer {
		return nil, fmt.Errorf("the answer has more than %d bytes: want a query with fewer series", maxAnswer)
	}
	var a answer
	err = json.Unmarshal(body, &a)
	switch {
	case err == nil && a.Status == "error":
		return nil, fmt.Errorf("%s: %s", cmp.Or(a.ErrorType, resp.Status), cut(a.Error))
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("status %s: want 200 OK", resp.Status)
	case err != nil:
		return nil, fmt.Errorf("reading the answer: %w", err)
	case a.Status != "success" || a.Data.ResultType != "matrix":
		return nil, fmt.Errorf("the answer has status %q and a result of type %q: want success and a matrix", cut(a.Status), cut(a.Data.ResultType))
	}
	return &a, nil
}

func cut(text string) string {
	if short := replica.Cut(text, maxFault); short != text {
		return short + " …"
	}
	return text
}

// cells merges the series of an answer: of each grain that ends from first to
// end, the values at its end. NaN and infinite values are missing.
func (a *answer) cells(first, end time.Time, grain time.Duration) []autoscale.Cell {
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
