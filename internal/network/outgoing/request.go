package outgoing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const (
	// MaxAnswer is the maximum size of a response body, in bytes.
	MaxAnswer = 256 << 10

	maxShown = 300       // maximum length of an excerpt, in characters
	maxWait  = time.Hour // upper limit for Retry-After
)

// NewTransport returns a transport for infrequent requests. It uses the proxy settings of the
// environment and disables keep-alive.
func NewTransport() *http.Transport {
	return &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: MaxAnswer}
}

// Answer is a server's response.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

// Send sends a request and reads the response within the time limit. It does not follow redirects.
// If only reading the body fails, it returns the status and headers together with the error.
func Send(via http.RoundTripper, r *http.Request, limit time.Duration) (*Answer, error) {
	ctx, cancel := context.WithTimeoutCause(r.Context(), limit, fmt.Errorf("no response within %v", limit))
	defer cancel()
	resp, err := via.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return nil, fmt.Errorf("sending a request to %s: %w", r.URL.Host, Cause(ctx, err))
	}
	defer func() { _ = resp.Body.Close() }()
	a := &Answer{Status: resp.StatusCode, Header: resp.Header}
	body, err := io.ReadAll(io.LimitReader(resp.Body, MaxAnswer+1))
	switch {
	case err != nil:
		return a, fmt.Errorf("reading the response from %s: %w", r.URL.Host, Cause(ctx, err))
	case len(body) > MaxAnswer:
		return a, fmt.Errorf("the response from %s is larger than %d bytes", r.URL.Host, MaxAnswer)
	}
	a.Body = body
	return a, nil
}

// Cause returns the cause of ctx if ctx is done, and err otherwise.
func Cause(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// OK reports whether the request was accepted.
func (a *Answer) OK() bool { return a.Status/100 == 2 }

// String returns the status and the start of the body, in one line.
func (a *Answer) String() string {
	status := strings.TrimSpace(fmt.Sprint(a.Status, " ", http.StatusText(a.Status)))
	if to := a.Header.Get("Location"); a.Status/100 == 3 && to != "" {
		return status + " to " + Excerpt(to)
	}
	if text := Excerpt(string(a.Body)); text != "" {
		return status + ": " + text
	}
	return status
}

// Excerpt shortens untrusted text to one printable line.
func Excerpt(text string) string {
	clean := strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsGraphic(r) {
			return ' '
		}
		return r
	}, text)
	line := []rune(strings.Join(strings.Fields(clean), " "))
	if len(line) > maxShown {
		return string(line[:maxShown]) + "…"
	}
	return string(line)
}

// PermanentStatus reports whether an HTTP status means that repeating the same
// request will not help. That is any 4xx except 408, 425 and 429.
func PermanentStatus(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return false
	}
	return status/100 == 4
}

// Refused wraps err with retry information from the response. A permanent status yields an error
// for which IsPermanent is true. A temporary 4xx or a 503 yields a *Busy if it has a Retry-After
// header. Otherwise err is returned unchanged.
func (a *Answer) Refused(err error) error {
	if PermanentStatus(a.Status) {
		return &permanentError{err}
	}
	if a.Status/100 != 4 && a.Status != http.StatusServiceUnavailable {
		return err
	}
	now := time.Now()
	wait := RetryAfter(a.Header, now).Sub(now)
	if wait <= 0 {
		return err
	}
	return &Busy{Err: err, After: min(wait, maxWait)}
}

// RetryAfter parses the Retry-After header, which holds seconds or a date. It returns the zero time
// if the header is missing or invalid.
func RetryAfter(h http.Header, now time.Time) time.Time {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return now.Add(time.Duration(seconds) * time.Second)
	}
	at, _ := http.ParseTime(text)
	return at
}

// Busy is an error that says when to try again.
type Busy struct {
	Err   error
	After time.Duration
}

func (b *Busy) Error() string { return b.Err.Error() }

func (b *Busy) Unwrap() error { return b.Err }

// permanentError marks an error that a retry cannot fix.
type permanentError struct{ error }

func (p *permanentError) Unwrap() error { return p.error }

// IsPermanent reports whether the server rejected a request with a permanent status, or
// its address is not allowed.
func IsPermanent(err error) bool {
	return errors.As(err, new(*permanentError))
}
