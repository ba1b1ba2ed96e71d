package admin

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
)

// A browser has separate storage for each site, and the provider may be lost by the time that a person needs another
// node. After a sign-in, assets/signedin.js therefore takes the session to each dashboard that it can reach.

// The paths at which a browser signs in.
const (
	signInPath   = "/login/start"
	callbackPath = "/login/callback"
	sharePath    = "/login/share"
	signedInPath = "/login/done"
)

const (
	signInTimeout = 15 * time.Minute
	// signedInMarker is the cookie of a browser that has a session in its storage. Browsers send a cookie to every
	// port of a host, so it is the same for everyone, and authorizes nothing.
	signedInMarker = "signed-in"
)

// signedInView is the data of the page that follows a sign-in.
type signedInView struct {
	Session   string
	Home      string   // origin at which the sign-in began
	Remaining []string // origins that do not have the session yet
}

func (p *page) addSignIn(mux *http.ServeMux) {
	mux.Handle("GET "+signInPath, permit(open, beginLogin, http.HandlerFunc(p.beginSignIn)))
	mux.Handle("GET "+callbackPath, permit(open, finishLogin, http.HandlerFunc(p.finishSignIn)))
	mux.Handle("GET "+sharePath, permit(open, "offerSession", http.HandlerFunc(p.offerSession)))
	mux.Handle("POST "+sharePath, permit(open, "shareSession", http.HandlerFunc(p.shareSession)))
	mux.Handle("GET "+signedInPath, permit(open, "getPage", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		p.write(w, http.StatusOK, "signedin.html", signedInView{})
	})))
}

func hasSignedIn(r *http.Request) bool {
	cookie, err := r.Cookie(cookieName(r))
	return err == nil && cookie.Value == signedInMarker
}

// listedOrigin returns the entry of access.signIn.dashboards that a request was sent to, or "".
func (g *gate) listedOrigin(r *http.Request) string {
	for _, origin := range g.identities.Settings().Dashboards {
		if _, host, _ := strings.Cut(origin, "://"); strings.EqualFold(host, r.Host) {
			return origin
		}
	}
	return ""
}

// originOf returns the origin to which the provider must send a browser back.
func (g *gate) originOf(r *http.Request) (string, error) {
	switch listed := g.listedOrigin(r); {
	case listed != "":
		return listed, nil
	case len(g.identities.Settings().Dashboards) > 0:
		return "", api.Errorf(api.Forbidden,
			"a sign-in cannot redirect to %q, because that site is not in access.signIn.dashboards", shown(r.Host))
	case r.TLS != nil:
		return "https://" + r.Host, nil
	}
	return "http://" + r.Host, nil
}

// fromDashboard reports whether a page of one of the cluster's dashboards has sent a request.
func (g *gate) fromDashboard(r *http.Request) bool {
	return slices.Contains(g.identities.Settings().Dashboards, r.Header.Get("Origin"))
}

// verifierCookie returns the cookie that ties a sign-in to its browser. Each tab has its own.
func (g *gate) verifierCookie(r *http.Request, state, verifier string) *http.Cookie {
	c := g.cookie(r, verifier, signInTimeout)
	c.Name += fmt.Sprintf("-%.4x", sha256.Sum256([]byte(state)))
	c.SameSite = http.SameSiteLaxMode // the provider is another site
	return c
}

func (p *page) beginSignIn(w http.ResponseWriter, r *http.Request) {
	var prompt api.LoginPrompt
	var target *url.URL
	origin, err := p.gate.originOf(r)
	if err == nil {
		prompt, err = p.gate.identities.BeginLogin(r.Context(), api.LoginRequest{RedirectURI: origin + callbackPath})
	}
	if err == nil {
		target, err = url.Parse(prompt.URL)
	}
	if err != nil {
		p.refuseLogin(w, r, err)
		return
	}
	http.SetCookie(w, p.gate.verifierCookie(r, target.Query().Get("state"), prompt.Verifier))
	http.Redirect(w, r, prompt.URL, http.StatusSeeOther)
}

func (p *page) finishSignIn(w http.ResponseWriter, r *http.Request) {
	deletion := p.gate.verifierCookie(r, r.URL.Query().Get("state"), "")
	verifier, err := r.Cookie(deletion.Name)
	if err != nil {
		p.refuseLogin(w, r, api.Errorf(api.Unauthorized, "the state in the provider's response does not belong to a "+
			"sign-in in this browser, or its code has expired or has already been used; sign in again"))
		return
	}
	http.SetCookie(w, deletion)
	var login api.Login
	origin, err := p.gate.originOf(r)
	if err == nil {
		grant := api.LoginGrant{
			Verifier: verifier.Value, Response: r.URL.RawQuery,
			RedirectURI: origin + callbackPath,
		}
		login, err = p.routes.finishLogin(r.Context(), grant)
	}
	if err != nil {
		p.refuseLogin(w, r, err)
		return
	}
	p.signedIn(w, r, login.Clear, origin, p.gate.identities.Settings().Dashboards)
}

// signedIn gives the browser a session, and sends it on to the remaining dashboards.
func (p *page) signedIn(w http.ResponseWriter, r *http.Request, session, home string, remaining []string) {
	v := signedInView{Session: session, Home: home}
	for _, origin := range remaining {
		// Any program on the person's machine could be listening at a loopback address.
		downgrade := strings.HasPrefix(home, "https:") && !strings.HasPrefix(origin, "https:")
		if origin != home && !downgrade {
			v.Remaining = append(v.Remaining, origin)
		}
	}
	p.gate.sessions.end(r)
	cookie := p.gate.cookie(r, signedInMarker, p.gate.identities.Settings().SessionLifetime)
	cookie.SameSite = http.SameSiteLaxMode // the dashboard of a lost node links to the others
	http.SetCookie(w, cookie)
	// A policy cannot name an IPv6 address, so it allows the schemes.
	sources := strings.NewReplacer(
		"connect-src 'self'", "connect-src https: http:",
		"form-action 'self'", "form-action https: http:",
	)
	w.Header().Set("Content-Security-Policy", sources.Replace(pagePolicy))
	w.Header().Set("Referrer-Policy", "strict-origin") // with same-origin, the form would have no Origin header
	p.write(w, http.StatusOK, "signedin.html", v)
}

// offerSession tells another dashboard's page that this node would accept its session.
func (p *page) offerSession(w http.ResponseWriter, r *http.Request) {
	if p.gate.fromDashboard(r) && p.gate.listedOrigin(r) != "" {
		w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
	}
	w.WriteHeader(http.StatusNoContent)
}

// shareSession does not check the session, which may not have reached this node yet. Each use of it does.
func (p *page) shareSession(w http.ResponseWriter, r *http.Request) {
	all, session, home := p.gate.identities.Settings().Dashboards, r.PostFormValue("session"), r.PostFormValue("home")
	if !p.gate.fromDashboard(r) || !slices.Contains(all, home) || !api.IsSession(session) {
		p.refuseLogin(w, r, api.Errorf(api.Forbidden,
			"a session can be shared with, and redirect to, only the sites in access.signIn.dashboards"))
		return
	}
	// The list only shrinks, even if the nodes have different plans.
	remaining := slices.DeleteFunc(r.PostForm["remaining"], func(origin string) bool { return !slices.Contains(all, origin) })
	p.signedIn(w, r, session, home, remaining)
}
