package load

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/internal/autoscale"
)

// server answers as Prometheus 2 and 3 do. Its queries are names of results.
type server struct {
	*httptest.Server
	asked []url.Values
}

// times returns the times of a range, as Prometheus writes them.
func times(t *testing.T, form url.Values) (out []string) {
	start, err := time.Parse(time.RFC3339Nano, form.Get("start"))
	end, errEnd := time.Parse(time.RFC3339Nano, form.Get("end"))
	step, errStep := strconv.ParseFloat(form.Get("step"), 64)
	if err != nil || errEnd != nil || errStep != nil || step <= 0 || end.Before(start) {
		t.Errorf("asked for %v: not a range", form)
		return nil
	}
	for at := start; !at.After(end); at = at.Add(time.Duration(step * float64(time.Second))) {
		out = append(out, strconv.FormatFloat(float64(at.UnixNano())/1e9, 'f', -1, 64))
	}
	return out
}

func newServer(t *testing.T) *server {
	t.Helper()
	s := &server{}
	extra := map[string]string{"warned": `,"warnings":["store eu did not respond"]`, "partial": `,"isPartial":true`, "two": `,"warnings":[]`}
	matrix := func(w http.ResponseWriter, form url.Values, units ...[]string) {
		var series []string
		for i, values := range units {
			var points []string
			for j, at := range times(t, form) {
				if v := values[j%len(values)]; v != "" {
					points = append(points, fmt.Sprintf("[%s,%q]", at, v))
				}
			}
			series = append(series, fmt.Sprintf(`{"metric":{"instance":"%d"},"values":[%s]}`, i, strings.Join(points, ",")))
		}
		_, _ = fmt.Fprintf(w, `{"status":"success","data":{"resultType":"matrix","result":[%s]},"infos":["a hint"]%s}`, strings.Join(series, ","), extra[form.Get("query")])
	}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		form := r.URL.Query()
		s.asked = append(s.asked, form)
		if r.URL.Path != "/prometheus/api/v1/query_range" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		switch q := form.Get("query"); q {
		case "scalar(1)", "warned", "partial":
			matrix(w, form, []string{"1"})
		case "two":
			matrix(w, form, []string{"1", "2", "3"}, []string{"10", "NaN", "+Inf"})
		case "gaps":
			matrix(w, form, []string{"", "-2.5e1", "NaN"})
		case "nothing":
			matrix(w, form)
		case "secret":
			user, password, _ := r.BasicAuth()
			matrix(w, form, []string{strconv.Itoa(len(user + password + r.Header.Get("Authorization")))})
			if r.Header.Get("Authorization") == "" {
				t.Error("no credentials")
			}
		case "moved":
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		case "proxy":
			http.Error(w, "<html>bad gateway", http.StatusBadGateway)
		case "large":
			_, _ = w.Write(slices.Repeat([]byte(" "), maxResponse+10))
		case "vector":
			_, _ = fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[{"metric":{},"value":[1,"2"]}]}}`)
		case "odd":
			_, _ = fmt.Fprint(w, `{"status":"success","data":{"resultType":"matrix","result":[{"values":[[1]]}]}}`)
		default:
			w.WriteHeader(http.StatusBadRequest)
			_, _ = fmt.Fprintf(w, `{"status":"error","errorType":"bad_data","error":"invalid parameter \"query\": 1:1: parse error: unexpected %s"}`, q)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *server) query(t *testing.T, q autoscale.Series) ([]autoscale.Cell, error) {
	l := NewPrometheus(http.DefaultTransport, func(name string) (string, bool) { return "let me in", name == "prometheus" })
	q.URL, q.Grain = s.URL+"/prometheus", time.Minute
	return l.Query(t.Context(), q, 3*time.Minute, time.Date(2026, 5, 1, 12, 0, 59, 0, time.Local))
}

// TestQuery checks that a query covers the last three full minutes, and that each returned series
// counts as a unit.
func TestQuery(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	cell := func(minute int, sum, least, most float64, count int) autoscale.Cell {
		start := time.Date(2026, 5, 1, 11, minute, 0, 0, time.Local).UTC()
		return autoscale.Cell{Start: start, Sum: sum, Min: least, Max: most, Count: count}
	}
	for _, tt := range []struct {
		query string
		want  []autoscale.Cell
	}{
		{"scalar(1)", []autoscale.Cell{cell(57, 1, 1, 1, 1), cell(58, 1, 1, 1, 1), cell(59, 1, 1, 1, 1)}},
		{"two", []autoscale.Cell{cell(57, 11, 1, 10, 2), cell(58, 2, 2, 2, 1), cell(59, 3, 3, 3, 1)}},
		{"gaps", []autoscale.Cell{cell(58, -25, -25, -25, 1)}},
		{"nothing", nil},
	} {
		got, err := s.query(t, autoscale.Series{Query: tt.query})
		if diff := cmp.Diff(tt.want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", tt.query, err, diff)
		}
	}
}

// TestQueryErrors checks that errors include the server's message but no password.
func TestQueryErrors(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	for _, tt := range []struct{ query, want string }{
		{"}", `bad_data: invalid parameter "query": 1:1: parse error: unexpected }`},
		{strings.Repeat("x", 1000), "xxx …"},
		{"proxy", "502 Bad Gateway instead of 200 OK"},
		{"moved", "302 Found instead of 200 OK"},
		{"large", "use a query that returns fewer series"},
		{"vector", `result type "vector"; expected "success" and "matrix"`},
		{"odd", "decoding the response: "},
	} {
		got, err := s.query(t, autoscale.Series{Query: tt.query})
		if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "127.0.0.1:") || got != nil || len(err.Error()) > 600 {
			t.Errorf("%s: got %v, %v, want an error with %q", tt.query, got, err, tt.want)
		}
	}
	s.Close()
	s.URL = strings.Replace(s.URL, "//", "//user:pass@", 1)
	if _, err := s.query(t, autoscale.Series{Query: "two"}); err == nil || strings.Contains(err.Error(), "pass") {
		t.Errorf("got %v, want an error without the password", err)
	}
}

// TestQueryCredentials: they come from the URL or from a secret.
func TestQueryCredentials(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	plain := s.URL
	for _, tt := range []struct {
		user, scheme, secret string
		want                 float64 // length of what was sent
	}{
		{"me:word@", "", "", float64(len("meword" + "Basic bWU6d29yZA=="))},
		{"", "Bearer", "prometheus", float64(len("Bearer let me in"))},
	} {
		s.URL = strings.Replace(plain, "//", "//"+tt.user, 1)
		got, err := s.query(t, autoscale.Series{Query: "secret", Scheme: tt.scheme, Secret: tt.secret})
		if err != nil || len(got) != 3 || got[0].Sum != tt.want {
			t.Errorf("%v: got %v, %v", tt, got, err)
		}
	}
	if _, err := s.query(t, autoscale.Series{Query: "secret", Scheme: "Bearer", Secret: "gone"}); err == nil || !strings.Contains(err.Error(), `meridian secret set gone`) {
		t.Errorf("got %v, want how to set the secret", err)
	}
}

// TestQuerySlow checks that a query to an unresponsive server times out.
func TestQuerySlow(t *testing.T) {
	t.Parallel()
	hang := make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-hang }))
	defer s.Close()
	defer close(hang)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err := NewPrometheus(http.DefaultTransport, nil).Query(ctx, autoscale.Series{URL: s.URL, Query: "up", Grain: time.Minute}, time.Minute, time.Now())
	if err == nil || !strings.Contains(err.Error(), "the request timed out") {
		t.Errorf("got %v, want that there was no answer", err)
	}
}

// TestPartialResult checks that a result with warnings is returned, and marked.
func TestPartialResult(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	for query, want := range map[string]string{"warned": "store eu did not respond", "partial": "may be incomplete"} {
		got, err := s.query(t, autoscale.Series{Query: query})
		if len(got) != 3 || !errors.Is(err, ErrPartial) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %d cells and %v, want 3 and %q", query, len(got), err, want)
		}
	}
}
