package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"meridian/admin/api"
)

// maxBearer is the longest bearer token that is accepted, in bytes. Identity tokens are
// limited only by the size of the headers.
const maxBearer = 512

// loopbackName is the principal name of loopback callers when authentication is not
// required.
const loopbackName = "loopback"

// gate authenticates callers.
type gate struct {
	tokens       Authenticator // nil if tokens are not configured
	identities   Identities
	required     bool
	socket       string        // see Options.Socket
	certificates *certificates // nil if TLS is disabled
	roles        map[string]api.Role
	failures     *rates // failed authentications by source address
	sessions     *sessions
}

func newGate(o Options, c *certificates) *gate {
	return &gate{
		tokens: o.Authenticator, required: o.RequireAuth, certificates: c, roles: o.TLS.ClientRoles,
		identities: o.Sources.Identities, socket: o.Socket,
		failures: newRates(float64(o.Limits.BadTokens), o.Limits.BadTokens), sessions: newSessions(),
	}
}

// inForce reports whether a caller must authenticate.
func (g *gate) inForce(c *caller) bool {
	if c.socket {
		return false
	}
	return g.required || c.beyond || g.clientCAs() || g.tokens != nil && g.tokens.AnyToken() ||
		g.identities.Settings().Enabled
}

// waysIn tells a caller without credentials how to get some. Only local callers learn the socket's path.
func (g *gate) waysIn(c *caller) string {
	ways, server := "send a bearer token or a client certificate. ", ""
	if g.identities.Settings().SignIn {
		ways = "run meridian login, or " + ways
	}
	if g.socket == "" {
		return ways + "To create a token on this node, first set admin.socket in its node file"
	}
	if path, err := filepath.Abs(g.socket); err == nil && !c.beyond {
		server = " --server unix://" + path
	}
	return ways + "To create a token, run as root on the node: meridian" + server + " token create NAME --role admin"
}

func (g *gate) clientCAs() bool { return g.certificates != nil && g.certificates.files.ClientCAs != "" }

// identify returns the principal of a request. On the unix socket it uses a bearer token or the
// peer's credentials. Otherwise it uses a bearer token, a session or a client certificate,
// whichever is found first. A caller without credentials is an admin if authentication
// is not required, and the zero Principal if it is. Invalid credentials are an error.
func (g *gate) identify(r *http.Request) (Principal, error) {
	if r.Method == http.MethodDelete && r.URL.Path == ownSessionPath {
		if bearer, _ := bearerOf(r); api.IsIdentity(bearer) {
			if p, err := g.principalOf(r.Context(), bearer); err != nil && p.Session != "" {
				p.Role = api.Viewer // only for ending the session, which a later plan could accept again
				return p, nil
			}
		}
	}
	c := callerOf(r.Context())
	switch {
	case c.socket:
		return g.identifyOnSocket(r, c)
	case !g.inForce(c):
		return Principal{Name: loopbackName, Role: api.Admin}, nil
	case r.Header.Get("Authorization") != "":
		bearer, err := bearerOf(r)
		if err != nil {
			return Principal{}, err
		}
		return g.authenticate(r.Context(), c, bearer)
	case hasSignedIn(r):
		return Principal{}, nil // the session takes precedence over a certificate
	}
	if p, found, err := g.sessions.identify(r, g); found || err != nil {
		return p, err
	}
	return g.certified(r)
}

// bearerOf returns the token of a request. Clients that only support basic
// authentication send the token as the password, with any user name.
func bearerOf(r *http.Request) (string, error) {
	if _, password, basic := r.BasicAuth(); basic && fitsBearer(password) {
		return password, nil
	}
	scheme, bearer, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	bearer = strings.TrimSpace(bearer)
	if !strings.EqualFold(scheme, "Bearer") || !fitsBearer(bearer) {
		return "", api.Errorf(api.Unauthorized, "the Authorization header must have the form \"Bearer TOKEN\" and be at most %d bytes long", maxBearer)
	}
	return bearer, nil
}

func fitsBearer(text string) bool {
	return text != "" && (len(text) <= maxBearer || api.IsIdentity(text))
}

// principalOf returns the principal of any kind of bearer token.
func (g *gate) principalOf(ctx context.Context, bearer string) (Principal, error) {
	switch {
	case api.IsIdentity(bearer):
		return g.identities.Authenticate(ctx, bearer)
	case g.tokens == nil:
		return Principal{}, api.Errorf(api.Unauthorized, "this node does not accept tokens")
	}
	p, err := g.tokens.Authenticate(ctx, bearer)
	if err == nil {
		p.Name = "token:" + p.Name
	}
	return p, err
}

// authenticate is like principalOf, but refuses the tokens of an address with too many recent failures.
// Sessions and identity tokens expire routinely, so they are not counted.
func (g *gate) authenticate(ctx context.Context, c *caller, bearer string) (Principal, error) {
	if api.IsIdentity(bearer) {
		return g.principalOf(ctx, bearer)
	}
	if wait, ok := g.failures.allows(c.source); !ok {
		return Principal{}, &tooMany{wait: wait, text: "too many failed authentications from this address"}
	}
	p, err := g.principalOf(ctx, bearer)
	if unauthorized(err) {
		g.failures.take(c.source)
	}
	return p, err
}

// unauthorized reports whether an Authenticator has found a token invalid.
func unauthorized(err error) bool {
	known, ok := errors.AsType[*api.Error](err)
	return ok && known.Kind == api.Unauthorized
}

// certified returns the principal of a client certificate. It verifies the certificate
// again, because the certificate may have expired or the CAs may have changed since the
// handshake.
func (g *gate) certified(r *http.Request) (Principal, error) {
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 || g.certificates == nil {
		return Principal{}, nil
	}
	if err := g.certificates.get().verify(r.TLS.PeerCertificates); err != nil {
		return Principal{}, api.Errorf(api.Unauthorized, "client certificate: %v", err)
	}
	name := r.TLS.PeerCertificates[0].Subject.CommonName
	role, ok := g.roles[name]
	if !ok {
		return Principal{}, api.Errorf(api.Unauthorized, "client certificate %.64q has no role; add the name to admin.clientRoles in the node file", name)
	}
	return Principal{Name: "cert:" + name, Role: role, Expires: r.TLS.PeerCertificates[0].NotAfter.UTC()}, nil
}

// challenge is the WWW-Authenticate header of a 401.
func challenge(detail string) string {
	return fmt.Sprintf("Bearer realm=\"meridian\", error_description=%q", strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || r == '"' || r == '\\' {
			return '\''
		}
		return r
	}, detail))
}

// Principal is an authenticated caller. The prefix of its name shows how it was
// authenticated: "token:", "cert:", "user:", "workload:" or "socket:". The name is
// "loopback" if authentication is not required.
type Principal struct {
	Name string
	Role api.Role // empty if the caller is not authenticated

	Expires time.Time // when the credential expires, in UTC; zero if it never does

	Subject string // see api.Caller
	Session string // ID of the session, if the caller has signed in

	Identity string // verified claims of a person or workload, encoded by package node/declare/access
	Run      string // a workload's actor and run for the audit log, each after a space

	// Names lists the DNS names for which the record role may set records, separated by
	// spaces, in the form of api.TokenOrder.Names. If empty, all names are allowed.
	Names string

	// Profiles lists the profiles that the caller is limited to, separated by spaces. If
	// empty, the caller is unrestricted.
	Profiles string

	// AllowedAddresses is api.TokenOrder.AllowedAddresses, separated by spaces.
	AllowedAddresses string
}

// Authenticator checks bearer tokens. Package node implements it on top of the secret
// store. It must be safe for concurrent use.
//
// Authenticate returns the principal of a token, whose Name is the token's name without
// a prefix. It returns an *api.Error of kind api.Unauthorized if the token is invalid,
// or api.Unavailable if the token cannot be checked. AnyToken reports whether at least
// one token exists, in which case callers over TCP must authenticate.
type Authenticator interface {
	Authenticate(ctx context.Context, bearer string) (Principal, error)
	AnyToken() bool
}

// Names of the security schemes in the OpenAPI document.
const (
	bearerScheme      = "bearer"
	certificateScheme = "certificate"
)

// securitySchemes are the ways to authenticate. None is needed over the unix socket.
func securitySchemes() map[string]*huma.SecurityScheme {
	return map[string]*huma.SecurityScheme{
		bearerScheme: {Type: "http", Scheme: "bearer", Description: "A token created with POST /v1/tokens, " +
			"the token of a session, or an identity token. It is not needed on the Unix socket."},
		certificateScheme: {Type: "mutualTLS", Description: "A client certificate whose common name has a role in the node file."},
	}
}
