package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/gateway/headers"
	"meridian/gateway/policy/expr"
	"meridian/gateway/wire/urlpath"
)

// TestID is the id of a request in an offline run.
const TestID = "00000000-0000-0000-0000-000000000000"

// TestOptions describe an offline run of a document: one request, and a
// simulated backend.
type TestOptions struct {
	Document  Document
	Scope     Scope
	Options   Options
	Request   *http.Request // with an absolute URL
	Region    string        // context.Deployment.Region
	Client    netip.Addr
	Consumer  TestConsumer
	Variables map[string]string // initial context.Variables
	Matched   map[string]string // context.Request.MatchedParameters
	Template  string            // context.Operation.UrlTemplate
	Unmatched bool              // run only on-error, as for a request that matches no operation (or no API, if Scope is above the API)
	Protocols []string          // protocols that the API accepts (all if empty); a request over another protocol matches no operation
	Answers   []string          // backend responses, one per call, with the last repeated: a status, "timeout" or "refused"; default 200

	External []SimulatedResponse // responses to external calls; the default is 200 with the body {}
}

// TestResult is the result of an offline run.
type TestResult struct {
	Trace    []TraceEntry  `json:"trace"`
	Sent     []TestMessage `json:"sent"`
	Waited   []string      `json:"waited,omitempty"` // pauses of retry, which were skipped
	Response TestMessage   `json:"response"`
	NotFound string        `json:"notFound,omitempty"` // why no operation matches the request, if Protocols is the reason

	External []TestMessage `json:"external,omitempty"` // requests to servers other than the backend
}

// TestMessage is a request or a response.
type TestMessage struct {
	Method  string      `json:"method,omitempty"`
	URL     string      `json:"url,omitempty"`
	Host    string      `json:"host,omitempty"`
	Backend string      `json:"backend,omitempty"` // name; "": see URL
	Status  string      `json:"status,omitempty"`  // status of a response; for a request, the result from the backend
	Header  http.Header `json:"header,omitempty"`
	Body    string      `json:"body,omitempty"`

	Certificate string `json:"certificate,omitempty"` // client certificate that is presented to the backend
}

// Test reads a document and runs it with a simulated backend. It returns no
// result if the document does not compile.
// That backend has the request's host name, which context.Request.Url shows until a policy sets base-url. The
// cache starts empty, and errors lack the Meridian-Reason header that a gateway adds.
func Test(ctx context.Context, o TestOptions) (*TestResult, Problems, error) {
	o.Options.Subscriptions = o.Options.Subscriptions || o.Consumer != TestConsumer{}
	tree, problems := Read(o.Document, o.Scope, o.Options)
	if tree == nil {
		return nil, problems, nil
	}
	if err := o.validate(); err != nil {
		return nil, problems, err
	}
	result := &TestResult{}
	x := o.exchange()
	servers, closeServices := x.useOfflineServices(o.External)
	defer closeServices()
	if over := Foreign(o.Protocols, o.Request.URL.Scheme, o.Request.Header); over != "" {
		x.NoOperation, result.NotFound = true, ForeignText(o.Protocols, over)
	}
	host := &offline{answers: o.Answers}
	x.Trace = func(e TraceEntry) { result.Trace = append(result.Trace, e) }
	program := Link(tree)
	byCache, byScope := program.SkippedChecks()
	problems = slices.Concat(problems, byCache, byScope)
	if err := o.run(ctx, program, x, host); err != nil {
		return nil, problems, fmt.Errorf("running policies: %w", err)
	}
	result.Sent, result.Waited = host.sent, host.waited
	x.Finish()
	result.External = servers.requests()
	resp := x.Response.HTTP
	body, err := shown(resp.Body)
	status := strings.TrimSpace(strconv.Itoa(resp.StatusCode) + " " + http.StatusText(resp.StatusCode)) // in the form in which it is sent
	result.Response = TestMessage{Status: status, Header: resp.Header, Body: body}
	result.veil(tree.secrets)
	return result, problems, err
}

// run handles the request as a gateway would.
func (o TestOptions) run(ctx context.Context, program *Program, x *Exchange, h Host) error {
	if x.NoOperation {
		return program.Unmatched(ctx, x, h)
	}
	if Asked(o.Request) != "" && program.Shares() {
		variables := maps.Clone(x.Variables)
		if err := program.Preflight(ctx, x, h); err != nil || x.Response != nil {
			return err
		}
		x.Variables = variables
	}
	if o.Consumer.KeyError != "" {
		return program.Unauthorized(ctx, x, h, o.Consumer.KeyError)
	}
	return program.Run(ctx, x, h)
}

func (o TestOptions) validate() error {
	if o.Request == nil || o.Request.URL == nil || o.Request.URL.Host == "" {
		return fmt.Errorf("testing a policy: the request has no absolute URL")
	}
	for _, a := range o.Answers {
		if _, err := answerOf(a); err != nil && !errors.As(err, new(*Failure)) {
			return err
		}
	}
	return nil
}

// veil masks secret named values in the messages; the trace is already masked.
func (t *TestResult) veil(secrets []string) {
	var h hidden
	for _, secret := range secrets {
		h.add(secret)
	}
	messages := slices.Concat(t.Sent, []TestMessage{t.Response}, t.External)
	for i := range messages {
		m := &messages[i]
		m.URL, m.Host, m.Body = h.veil(m.URL), h.veil(m.Host), h.veil(m.Body)
		for _, values := range m.Header {
			for k := range values {
				values[k] = h.veil(values[k])
			}
		}
	}
	n := len(t.Sent)
	t.Sent, t.Response, t.External = messages[:n:n], messages[n], messages[n+1:]
}

// exchange returns the Exchange for Run.
func (o TestOptions) exchange() *Exchange {
	urlpath.Preserve(o.Request.URL)
	original := *o.Request.URL
	original.Host = cmp.Or(o.Request.Host, original.Host)
	o.Request.Host = "" // the backend's, unless a policy sets one
	x := &Exchange{}
	x.Request = &expr.Request{HTTP: o.Request, Original: &original, Client: o.Client, Matched: o.Matched}
	x.Deployment = expr.Deployment{Region: o.Region, ServiceName: "test", MutualTLS: o.Options.MutualTLS}
	x.API = expr.API{ID: "test", Name: "test", Revision: "1"}
	x.Operation = expr.Operation{ID: "test", Name: "test", Method: o.Request.Method, URLTemplate: o.Template}
	x.NoOperation, x.NoAPI = o.Unmatched, o.Unmatched && o.Scope < ScopeAPI
	x.ClientHeader = o.Request.Header.Clone()
	o.Consumer.apply(x)
	x.RequestID = TestID
	x.Timestamp = time.Now()
	x.Variables = map[string]expr.Value{}
	for name, value := range o.Variables {
		x.Variables[name] = expr.Text(value)
	}
	return x
}

// maxShown is the longest part of a body in a result.
const maxShown = 64 << 10

func requestMessage(x *Exchange) (TestMessage, error) {
	req := x.Request.HTTP
	m := TestMessage{Method: req.Method, Host: req.Host, Backend: x.Target.Backend, Header: req.Header.Clone()}
	if cert := x.BackendCertificate; cert != nil {
		m.Certificate = cert.String()
	}
	m.URL = req.URL.RequestURI()
	if u := x.Target.URL; u != nil {
		m.URL = strings.TrimSuffix((&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String(), "/") + m.URL
	}
	body, err := shown(req.Body)
	m.Body = body
	return m, err
}

// shown reads a body, up to maxShown.
func shown(body io.ReadCloser) (string, error) {
	if body == nil {
		return "", nil
	}
	defer func() { _ = body.Close() }()
	data, err := io.ReadAll(io.LimitReader(body, maxShown))
	if err != nil {
		return "", fmt.Errorf("reading a body: %w", err)
	}
	return string(data), nil
}

// offline is a Host with a simulated backend.
type offline struct {
	answers []string
	sent    []TestMessage
	waited  []string
	counted map[string]int
}

// answerOf parses one element of Answers: a status, or the failure that it
// stands for.
func answerOf(s string) (status int, err error) {
	switch s {
	case "timeout":
		return 0, &Failure{Reason: ReasonTimeout, Message: "The operation has timed out."}
	case "refused":
		return 0, &Failure{Reason: ReasonConnection, Message: "No connection could be made because the target machine actively refused it.", Status: http.StatusBadGateway}
	}
	status, err = strconv.Atoi(s)
	if err != nil || status < 200 || status > 599 {
		return 0, fmt.Errorf("backend response %q must be a status from 200 to 599, timeout or refused", s)
	}
	return status, nil
}

// Forward records the request and returns the next response of Answers.
func (h *offline) Forward(_ context.Context, x *Exchange, _ Forward) error {
	answer := "200"
	if len(h.answers) > 0 {
		answer = h.answers[min(len(h.sent), len(h.answers)-1)]
	}
	sent, err := requestMessage(x)
	if err != nil {
		return err
	}
	sent.Status = answer
	h.sent = append(h.sent, sent)
	status, err := answerOf(answer)
	if err != nil {
		return err
	}
	x.Response = NewResponse(&x.Context, status)
	return nil
}

// Count allows what a new counter would allow.
func (h *offline) Count(_ context.Context, c Count) (Verdict, error) {
	if h.counted == nil {
		h.counted = map[string]int{}
	}
	left := c.Calls - h.counted[c.Key]
	if left < max(c.N, 1) && !c.Later {
		return Verdict{RetryAfter: c.Period}, nil
	}
	h.counted[c.Key] += c.N
	return Verdict{Allowed: true, Remaining: max(0, left-c.N)}, nil
}

// Wait records the pause and returns at once.
func (h *offline) Wait(_ context.Context, d time.Duration) error {
	if d > 0 {
		h.waited = append(h.waited, d.String())
	}
	return nil
}

// AddField adds a header to a test request. The Host header sets the request's host.
func AddField(r *http.Request, name, value string) {
	if strings.EqualFold(name, "Host") {
		r.Host = value
		return
	}
	r.Header.Add(name, value)
}

// Arrive adds the headers that a gateway sets before policies run: the body length and
// the forwarding headers. It preserves existing forwarding headers and an existing
// request ID.
func Arrive(r *http.Request, client netip.Addr, id string) {
	switch {
	case r.ContentLength > 0:
		r.Header.Set("Content-Length", strconv.FormatInt(r.ContentLength, 10))
	case r.Method == http.MethodPost || r.Method == http.MethodPut || r.Method == http.MethodPatch: // RFC 9110 §8.6
		r.Header.Set("Content-Length", "0")
	default:
		r.Header.Del("Content-Length")
	}
	client = client.Unmap().WithZone("")
	for name, value := range map[string]string{
		"X-Forwarded-For": client.String(), "X-Forwarded-Proto": r.URL.Scheme, "X-Forwarded-Host": r.Host,
		"Forwarded": headers.ForwardedElement(client, r.Host, r.URL.Scheme), "X-Request-Id": id,
	} {
		if r.Header.Get(name) == "" {
			r.Header.Set(name, value)
		}
	}
	r.Header.Add("Cdn-Loop", "meridian")
}
