package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/redact"
)

// apiVersion is the version of the API in the OpenAPI document; it is raised by
// changes that break existing clients.
const apiVersion = "1.0.0"

// routes holds the handlers' dependencies.
type routes struct {
	sources Sources
	limits  Limits
	metrics *metrics
	log     *slog.Logger
	closing <-chan struct{} // ends event streams; Server closes it
	probes  chan struct{}   // limits probes on demand
	streams *slots          // limits event streams
	plans   *slots          // limits plans that are being received
	large   map[string]bool // operations whose body may be a plan, as "PUT /v1/plan"
	replays *replays
	trail   *trail
	audit   *AuditLog // nil if there is no audit log
	huma    huma.API

	redactor *redact.Redactor // may be nil
}

// newHandler builds everything between a listener and the sources.
func newHandler(o Options, m *metrics, closing <-chan struct{}, gate *gate) http.Handler {
	mux := http.NewServeMux()
	r := newRoutes(o, m, closing, mux)
	openAPI := sync.OnceValues(func() ([]byte, error) { return json.Marshal(r.huma.OpenAPI()) }) // built lazily because it is rarely requested
	mux.Handle("GET /openapi.json", permit(api.Viewer, "getOpenAPI", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		document, err := openAPI()
		if err != nil {
			o.Logger.Error("encoding the OpenAPI document failed", "error", err)
			writeFault(w, api.Internal, "internal error; see this node's log for details")
			return
		}
		w.Header().Set("Content-Type", "application/openapi+json")
		_, _ = w.Write(document) // fails only if the client has disconnected
	})))
	mux.Handle("GET /metrics", r.filterMetrics(o))
	addPage(r, gate, mux)
	mux.HandleFunc("/", noRoute(mux))
	g := &guard{
		limits: o.Limits, large: r.large, metrics: m, log: o.Logger, slots: newSlots(o.Limits.Requests, "concurrent requests"),
		gate: gate, trail: r.trail, rates: newRates(float64(o.Limits.Changes), o.Limits.ChangeBurst), resumed: o.Resumed,
	}
	return g.wrap(mux)
}

const maxScrapes = 4 // concurrent requests for metrics

func metricsHandler(o Options, from prometheus.Gatherer) http.Handler {
	return promhttp.HandlerFor(from, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelWarn), ErrorHandling: promhttp.ContinueOnError,
		MaxRequestsInFlight: maxScrapes, Timeout: o.Limits.Handle,
	})
}

// newRoutes registers every operation on the mux.
func newRoutes(o Options, m *metrics, closing <-chan struct{}, mux *http.ServeMux) *routes {
	r := &routes{
		sources: o.Sources, limits: o.Limits, metrics: m, log: o.Logger, closing: closing, redactor: o.Redactor,
		probes: make(chan struct{}, o.Limits.Probes), streams: newSlots(o.Limits.Streams, "open event streams"),
		plans: newSlots(o.Limits.Plans, "concurrent plan requests"), large: map[string]bool{}, replays: newReplays(),
		huma: humago.New(mux, humaConfig(o.Redactor)), audit: o.Audit, trail: newTrail(o.Audit, m),
	}
	r.huma.UseMiddleware(withPlainAccept, r.withRole)
	r.addStatus()
	r.addBGP()
	r.addResolve()
	r.addHealth()
	r.addProfiles()
	r.addLocations()
	r.addGeo()
	r.addZone()
	r.addEvents()
	r.addAudit()
	r.addSwitches()
	r.addChanges()
	r.addPlan()
	r.addPlanEdits()
	r.addResources()
	r.addNodes()
	r.addSecrets()
	r.addTokens()
	r.addLogin()
	r.addSessions()
	r.addSubscriptions()
	r.addRecords()
	r.addDrills()
	r.addMatrix()
	r.addAPIs()
	r.addBackends()
	r.addListeners()
	r.addCache()
	r.addBackup()
	r.addPprof()
	r.addRequests()
	r.addForecasts()
	r.addAutoscale()
	r.addCertificates()
	r.addDNSSEC()
	r.addNotifications()
	r.addTraffic()
	r.addSteering()
	r.addActivation()
	r.addMaintenance()
	r.addLatency()
	finishDocument(r.huma.OpenAPI())
	return r
}

// humaConfig configures huma without its documentation pages, link headers and content
// negotiation. It masks secrets in every JSON response.
func humaConfig(secrets *redact.Redactor) huma.Config {
	c := huma.DefaultConfig("Meridian admin API", apiVersion)
	c.OpenAPIPath, c.DocsPath, c.SchemasPath = "", "", ""
	c.CreateHooks = nil
	c.Transformers = []huma.Transformer{func(ctx huma.Context, _ string, v any) (any, error) {
		return redact.Value(secrets, asFault(ctx, c.Components.Schemas, v)), nil
	}}
	c.RejectUnknownQueryParameters = true
	c.Info.Description = "Inspect and control a Meridian node and its cluster. Errors are returned as problem details (RFC 9457)."
	c.Components.SecuritySchemes = securitySchemes()
	c.Security = []map[string][]string{{bearerScheme: {}}, {certificateScheme: {}}, {}}
	c.Info.License = &huma.License{Name: "Apache-2.0", Identifier: "Apache-2.0"}
	return c
}

// plainAccept wraps a request so that its Accept header is either event stream or JSON.
// No other type is supported, and huma's parser panics on some values of the header
// (see FuzzRequest).
type plainAccept struct{ exchange }

// exchange names the embedded field, because Context is one of its methods.
type exchange = huma.Context

// withPlainAccept is a huma middleware.
func withPlainAccept(c huma.Context, next func(huma.Context)) { next(plainAccept{c}) }

// Header returns a header's value.
func (p plainAccept) Header(name string) string {
	value := p.exchange.Header(name)
	if name != "Accept" {
		return value
	}
	if strings.Contains(value, eventStream) {
		return eventStream
	}
	return "application/json"
}

// Unwrap is for humago.Unwrap.
func (p plainAccept) Unwrap() huma.Context { return p.exchange }

// spec holds the settings of an operation other than its types.
type spec struct {
	method, path, id, summary, detail string
	role                              api.Role                  // minimum role; defaults to viewer for reads and admin for changes
	large                             bool                      // the body may be a whole plan
	unkept                            bool                      // do not store results for a repeated Idempotency-Key
	responses                         map[string]*huma.Response // added to the default response, replacing those that huma generates

	oftenSmall bool          // with large, small bodies do not count towards Limits.Plans
	preview    bool          // it changes nothing despite its method, so it is audited like a read
	dryRunRole api.Role      // if set, this role is enough for a dry run
	limited    limitedAccess // how a token that is limited to profiles may use it; denied by default
}

func (r *routes) operation(s spec) huma.Operation {
	fault := r.huma.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[api.Fault](), true, "")
	op := huma.Operation{
		OperationID: s.id, Method: s.method, Path: s.path, Summary: s.summary, Description: s.detail,
		MaxBodyBytes: r.limits.Body, Metadata: map[string]any{previewKey: s.preview},
		Responses: map[string]*huma.Response{"default": {
			Description: "Problem document",
			Content:     map[string]*huma.MediaType{"application/problem+json": {Schema: fault}},
		}},
	}
	if s.large {
		r.large[s.method+" "+s.path] = true
		op.MaxBodyBytes, op.BodyReadTimeout = r.limits.Plan, r.limits.Read
		limit := r.fewPlans
		if s.least() == api.Viewer || s.oftenSmall {
			limit = r.fewPlansIfLarge
		}
		op.Middlewares = append(op.Middlewares, limit)
	}
	maps.Copy(op.Responses, s.responses)
	restrict(&op, s.least())
	op.Extensions[limitedExtension] = cmp.Or(s.limited, denied)
	if s.dryRunRole != "" {
		op.Extensions[dryRunRoleExtension] = string(s.dryRunRole)
	}
	return op
}

// answer is a 200 response with a JSON body.
type answer[T any] struct{ Body T }

// rawAnswer is a 200 response whose body is already encoded.
type rawAnswer struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

// okResponse documents a 200 response that has one media type.
func okResponse(description, mediaType string, schema *huma.Schema) map[string]*huma.Response {
	content := map[string]*huma.MediaType{mediaType: {Schema: schema}}
	return map[string]*huma.Response{"200": {Description: description, Content: content}}
}

// add registers an operation that responds with a JSON body.
func add[I, O any](r *routes, s spec, handle func(context.Context, *I) (O, error)) {
	serve(r, s, func(ctx context.Context, in *I) (*answer[O], error) {
		out, err := handle(ctx, in)
		return &answer[O]{Body: out}, err
	})
}

// serve registers an operation: handle runs with the deadline for sources, and
// its error becomes a problem document.
func serve[I, A any](r *routes, s spec, handle func(context.Context, *I) (*A, error)) {
	huma.Register(r.huma, r.operation(s), func(ctx context.Context, in *I) (*A, error) {
		ctx, cancel := context.WithTimeout(ctx, r.limits.Handle)
		defer cancel()
		out, err := handle(ctx, in)
		if err != nil {
			return nil, faultOf(ctx, r.log, err)
		}
		return out, nil
	})
}

// unsupported is the error of an operation that needs a component which this node does not have.
func unsupported(component string) error {
	return api.Errorf(api.Unsupported,
		"this node has no %s, because the required role is not enabled in its node file", component)
}

// noRoute handles requests that match no pattern. It responds with 405 if another
// method would match.
func noRoute(mux *http.ServeMux) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var allowed []string
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
			other := &http.Request{Method: method, URL: r.URL, Host: r.Host}
			if _, pattern := mux.Handler(other); pattern != "/" && method != r.Method {
				allowed = append(allowed, method)
			}
		}
		if len(allowed) > 0 {
			w.Header().Set("Allow", strings.Join(allowed, ", "))
			writeFault(w, api.NotAllowed, fmt.Sprintf("method %q is not allowed; use %s", shown(r.Method), strings.Join(allowed, " or ")))
			return
		}
		writeFault(w, api.NotFound, fmt.Sprintf("path %q was not found", shown(r.URL.Path)))
	}
}

// finishDocument adds the paths that are served without huma, and removes the
// schemas of huma's own errors, which are never sent.
func finishDocument(doc *huma.OpenAPI) {
	delete(doc.Components.Schemas.Map(), "ErrorModel")
	delete(doc.Components.Schemas.Map(), "ErrorDetail")
	if monitor := doc.Components.Schemas.Map()["MonitorConfig"]; monitor != nil {
		for _, name := range healthprobe.ProtocolNames() {
			monitor.Properties["protocol"].Enum = append(monitor.Properties["protocol"].Enum, name)
		}
	}
	for _, schema := range doc.Components.Schemas.Map() {
		for _, p := range schema.Properties {
			if p.Nullable && len(p.Enum) > 0 { // an enum applies to null too
				p.Enum = append(p.Enum, nil)
			}
		}
	}
	doc.AddOperation(&huma.Operation{
		OperationID: "getMetrics", Method: http.MethodGet, Path: "/metrics", Summary: "Metrics",
		Extensions:  map[string]any{roleExtension: string(api.Viewer), limitedExtension: filtered},
		Description: "Returns this node's metrics in the Prometheus format that the client accepts. No authentication is needed over loopback or the Unix socket.",
		Responses:   okResponse("Metrics", "text/plain", &huma.Schema{Type: huma.TypeString}),
	})
	doc.AddOperation(&huma.Operation{
		OperationID: "getOpenAPI", Method: http.MethodGet, Path: "/openapi.json", Summary: "Get this OpenAPI document", Extensions: map[string]any{roleExtension: string(api.Viewer), limitedExtension: allowed},
		Responses: okResponse("OpenAPI 3.1", "application/openapi+json", &huma.Schema{Type: huma.TypeObject}),
	})
}
