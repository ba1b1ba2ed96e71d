package admin

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
)

// Identities authenticates callers with OpenID Connect providers. Package node/declare/access implements it.
type Identities interface {
	Settings() IdentitySettings
	// Authenticate checks a bearer token for which api.IsIdentity is true. Its errors are those of an Authenticator.
	// If only the active plan refuses a session, the error comes with a Principal that has no role.
	Authenticate(ctx context.Context, bearer string) (Principal, error)
	Prove(id, host, nonce string) api.SessionProof

	BeginLogin(context.Context, api.LoginRequest) (api.LoginPrompt, error)
	FinishLogin(ctx context.Context, grant api.LoginGrant, remote string) (api.Login, error)
	Sessions() []api.Session
	EndSessions(ctx context.Context, which string, t api.ChangeOptions) (api.Change, error)
}

// IdentitySettings describes the access section of the active plan.
type IdentitySettings struct {
	Enabled    bool     // it has or had a provider, so callers over TCP must authenticate
	SignIn     bool     // people can sign in
	Dashboards []string // origins

	SessionLifetime time.Duration
}

// The paths at which the command line signs in and out.
const (
	beginLoginPath  = "/v1/login"
	finishLoginPath = "/v1/login/finish"
	proofPath       = "/v1/login/proof"
	ownSessionPath  = "/v1/caller/session"
)

// The operations of a sign-in.
const (
	beginLogin  = "beginLogin"
	finishLogin = "finishLogin"
)

// Caller describes the principal in the API.
func (p Principal) Caller() api.Caller {
	return api.Caller{Name: p.Name, Subject: p.Subject, Role: p.Role, Profiles: p.profiles()}
}

func (r *routes) addLogin() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/caller", id: "getCaller", summary: "Describe the caller", limited: allowed,
	}, func(ctx context.Context, _ *struct{}) (api.Caller, error) { return PrincipalOf(ctx).Caller(), nil })
	add(r, spec{
		method: http.MethodPost, path: beginLoginPath, id: beginLogin, summary: "Begin a sign-in",
		role: open, limited: allowed,
	}, func(ctx context.Context, in *struct{ Body api.LoginRequest }) (api.LoginPrompt, error) {
		if err := checkLoopbackRedirect(in.Body.RedirectURI); err != nil {
			return api.LoginPrompt{}, err
		}
		return r.sources.Identities.BeginLogin(ctx, in.Body)
	})
	add(r, spec{
		method: http.MethodPost, path: finishLoginPath, id: finishLogin, summary: "Finish a sign-in",
		role: open, limited: allowed, detail: "Any node can finish a sign-in that another has begun.",
	}, func(ctx context.Context, in *struct{ Body api.LoginGrant }) (api.Login, error) {
		if err := checkLoopbackRedirect(in.Body.RedirectURI); err != nil {
			return api.Login{}, err
		}
		return r.finishLogin(ctx, in.Body)
	})
	add(r, spec{
		method: http.MethodGet, path: proofPath, id: "proveSession", summary: "Prove that this node knows a session",
		role: open, limited: allowed, detail: "The command line asks before it sends a session to a new address.",
	}, func(ctx context.Context, in *proofInput) (api.SessionProof, error) {
		if host := visitOf(ctx).ownHost; host != "" {
			return r.sources.Identities.Prove(in.Session, host, in.Nonce), nil
		}
		return api.SessionProof{}, nil
	})
}

type proofInput struct {
	Session string `query:"session" required:"true" maxLength:"64" doc:"ID of the session"`
	Nonce   string `query:"nonce" required:"true" maxLength:"64"`
}

// ownHost returns the Host of a request if it names this node. Another server must not be able to obtain a
// proof for its own name.
// The node's names are its loopback address, those in its certificate, and access.signIn.dashboards.
func (g *gate) ownHost(r *http.Request) string {
	c, host := callerOf(r.Context()), hostOnly(r.Host)
	own := g.listedOrigin(r) != ""
	if api.IsLoopback(host) {
		direct := api.IsLoopback(c.remote) && r.Header.Get("X-Forwarded-For")+r.Header.Get("Forwarded") == ""
		local, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
		listens := local != nil && (r.Host == local.String() || r.Host == "localhost:"+strconv.Itoa(local.Port))
		own = c.socket || direct && (own || listens)
	} else if !own && r.TLS != nil {
		leaf := g.certificates.get().own.Leaf
		own = leaf != nil && leaf.VerifyHostname(host) == nil
	}
	if !own {
		return ""
	}
	return r.Host
}

func checkLoopbackRedirect(uri string) error {
	u, err := url.Parse(uri)
	if uri != "" && (err != nil || u.Scheme != "http" || u.User != nil || !api.IsLoopback(u.Hostname())) {
		return api.Errorf(api.Invalid, "redirectUri %q leads to another site; it must be an http URL on loopback", shown(uri))
	}
	return nil
}

// finishLogin finishes a sign-in, and describes it for the audit log.
func (r *routes) finishLogin(ctx context.Context, grant api.LoginGrant) (api.Login, error) {
	v := visitOf(ctx)
	login, err := r.sources.Identities.FinishLogin(ctx, grant, callerOf(ctx).remote)
	if err == nil && !login.Pending {
		v.audit.Target, v.audit.Note = "session/"+login.Session.ID, login.Warning
		v.principal, err = r.sources.Identities.Authenticate(ctx, login.Clear)
	}
	if err != nil {
		err = r.redactor.Error(err)
		v.audit.Note = err.Error()
	}
	return login, err
}

type endSessionsInput struct {
	MutationParams
	ReasonInput
	Name string `path:"name" minLength:"1" maxLength:"100" doc:"ID of a session, name of a person, or * for all sessions"`
}

func (r *routes) addSessions() {
	identities := r.sources.Identities
	add(r, spec{
		method: http.MethodGet, path: "/v1/sessions", id: "listSessions", summary: "List the sessions of people",
		role: api.Admin,
	}, func(context.Context, *struct{}) (api.Sessions, error) {
		return api.Sessions{Sessions: identities.Sessions()}, nil
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/sessions/{name}", id: "endSessions", summary: "End sessions on all nodes",
		role: api.Admin,
	}, func(in *endSessionsInput) ordered[api.Change] {
		return ordered[api.Change]{"session/" + in.Name, in.Reason, in.Bypass, withArg(r.endSessions, in.Name)}
	})
	order(r, spec{
		method: http.MethodDelete, path: ownSessionPath, id: "endOwnSession", summary: "End the caller's session",
		role: api.Viewer, limited: allowed,
	}, func(in *bodilessInput) ordered[api.Change] {
		return ordered[api.Change]{"session", in.Reason, in.Bypass, r.endOwnSession}
	})
}

// endSessions also names the tokens of the people concerned, even if they have no session left.
func (r *routes) endSessions(ctx context.Context, which string, t api.ChangeOptions) (api.Change, error) {
	person := "user:" + strings.TrimPrefix(which, "user:")
	sessions := r.sources.Identities.Sessions()
	if i := slices.IndexFunc(sessions, func(s api.Session) bool { return s.ID == which }); i >= 0 {
		person = sessions[i].Name
	}
	out, err := r.sources.Identities.EndSessions(ctx, which, t)
	tokens, _ := r.sources.Tokens.Tokens(ctx) // the result must say that the sessions have ended
	if names := tokensCreatedBy(person, tokens); len(names) > 0 {
		note := "tokens created by " + person + " stay valid until they expire, or you run meridian token delete: " +
			strings.Join(names, ", ")
		if refused, ok := errors.AsType[*api.Error](err); ok {
			return out, api.Errorf(refused.Kind, "%s; %s", refused.Detail, note)
		}
		out.Notes = append(out.Notes, note)
	}
	return out, err
}

// tokensCreatedBy lists the valid tokens that a person has created, directly or with another token.
func tokensCreatedBy(person string, tokens []api.Token) (names []string) {
	own := map[string]bool{}
	byAge := func(a, b api.Token) int { return a.Created.Compare(b.Created) }
	for _, k := range slices.SortedStableFunc(slices.Values(tokens), byAge) {
		direct := strings.EqualFold(k.By, person) || person == "user:*" && strings.HasPrefix(k.By, "user:")
		own["token:"+k.Name] = direct || own[k.By]
		if own["token:"+k.Name] && (k.Expires == nil || time.Now().Before(*k.Expires)) {
			names = append(names, k.Name)
		}
	}
	return names
}

func (r *routes) endOwnSession(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
	p := PrincipalOf(ctx)
	if p.Session == "" {
		return api.Change{}, api.Errorf(api.NotFound, "%s has no session", p.Name)
	}
	auditOf(ctx).Target = "session/" + p.Session
	return r.sources.Identities.EndSessions(ctx, p.Session, t)
}
