package policy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// SimulatedResponse is the result of an external call in an offline run.
type SimulatedResponse struct {
	URL    string // prefix of the URLs that it applies to
	Status string // a status code, "timeout" or "refused"
	Header http.Header
	Body   string
}

// Validate returns an error if the status is not valid.
func (s SimulatedResponse) Validate() error {
	if _, err := answerOf(s.Status); err != nil && !errors.As(err, new(*Failure)) {
		return fmt.Errorf("%q must be a status from 200 to 599, timeout or refused", s.Status)
	}
	return nil
}

// simulatedServers responds to the external calls of an offline run and records them.
type simulatedServers struct {
	mu        sync.Mutex
	responses []SimulatedResponse
	received  []TestMessage
}

// simulateServers replaces the network in s.
func simulateServers(s *Services, responses []SimulatedResponse) *simulatedServers {
	servers := &simulatedServers{responses: slices.Clone(responses)}
	s.simulated, s.Send = true, servers.send
	s.SendOneWay = func(r *http.Request, o SendOptions) { servers.receive(r, o) }
	return servers
}

// requests returns the calls so far.
func (s *simulatedServers) requests() []TestMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.received)
}

// receive records a request and returns the first response that matches it. A response is
// used only once if a later one has the same URL.
func (s *simulatedServers) receive(r *http.Request, o SendOptions) SimulatedResponse {
	m := TestMessage{Method: r.Method, URL: r.URL.String(), Host: r.Host, Header: r.Header.Clone()}
	m.Body, _ = shown(r.Body) // it is in memory
	if o.Certificate != nil {
		m.Certificate = o.Certificate.String()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	out := SimulatedResponse{Status: "200", Body: assumedBody}
	if i := slices.IndexFunc(s.responses, func(c SimulatedResponse) bool { return strings.HasPrefix(m.URL, c.URL) }); i >= 0 {
		out = s.responses[i]
		if slices.ContainsFunc(s.responses[i+1:], func(c SimulatedResponse) bool { return c.URL == out.URL }) {
			s.responses = slices.Delete(s.responses, i, i+1)
		}
	}
	m.Status = out.Status
	s.received = append(s.received, m)
	return out
}

func (s *simulatedServers) send(_ context.Context, r *http.Request, o SendOptions) (*http.Response, error) {
	simulated := s.receive(r, o)
	switch simulated.Status {
	case "timeout":
		return nil, context.DeadlineExceeded
	case "refused":
		return nil, errors.New("connection refused")
	}
	status, err := strconv.Atoi(simulated.Status)
	if err != nil {
		return nil, simulated.Validate()
	}
	resp := &http.Response{StatusCode: status, Header: simulated.Header.Clone(), Body: io.NopCloser(strings.NewReader(simulated.Body)), Request: r}
	if resp.Header == nil {
		resp.Header = http.Header{}
	}
	return resp, nil
}
