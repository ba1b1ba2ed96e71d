package admin

import (
	"bytes"
	"cmp"
	"embed"
	"html/template"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/redact"
)

// pagePolicy is the Content-Security-Policy. It allows only resources from this server,
// and nothing inline.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

//go:generate node land.mjs assets/land.js

//go:embed assets
var assets embed.FS

// page serves the dashboard. The server renders the page frame and the session's CSRF
// secret. The scripts in assets then fill the page from the API, using the caller's
// role.
type page struct {
	routes    *routes
	gate      *gate
	templates *template.Template
	files     files
	log       *slog.Logger
}

// addPage registers the page on the mux.
func addPage(r *routes, g *gate, mux *http.ServeMux) {
	templates := template.Must(template.ParseFS(assets, "assets/*.html"))
	p := &page{routes: r, gate: g, templates: templates, files: embeddedFiles(), log: r.log}
	mux.Handle("GET /{$}", permit(open, "getPage", http.HandlerFunc(p.show)))
	mux.Handle("GET "+assetsPath+"{file}", permit(open, "getAsset", p.files))
	mux.Handle("GET "+loginPath, permit(open, "getPage", http.HandlerFunc(p.show)))
	mux.Handle("POST "+loginPath, permit(open, "login", http.HandlerFunc(p.login)))
	mux.Handle("POST "+logoutPath, permit(open, "logout", http.HandlerFunc(p.logout)))
	p.addSignIn(mux)
}

// pageView is the data of the page's frame.
type pageView struct {
	Principal string
	Role      api.Role
	Profiles  string   // set if the caller is limited to profiles
	Session   bool     // the caller has logged in here
	CSRF      string   // of the session
	CanSwitch bool     // the caller may make changes
	Modules   []string // scripts to preload
}

// show serves the page, or the login form if the caller is not authenticated.
func (p *page) show(w http.ResponseWriter, r *http.Request) {
	who := visitOf(r.Context()).principal
	if who.Role == "" && hasSignedIn(r) && r.URL.Path != loginPath {
		p.write(w, http.StatusOK, "resume.html", nil)
		return
	}
	if who.Role == "" {
		p.write(w, http.StatusOK, "login.html", loginView{SignIn: p.gate.identities.Settings().SignIn})
		return
	}
	if err := checkDashboardRole(who); err != nil {
		p.refuseLogin(w, r, err)
		return
	}
	v := pageView{
		Principal: who.Name, Role: who.Role, Profiles: strings.Join(who.profiles(), ", "), Modules: p.files.modules("main.js"),
		Session: who.Session != "", CanSwitch: who.Role.Allows(api.Operator),
	}
	if one, ok := p.gate.sessions.find(r); ok {
		v.CSRF, v.Session = one.csrf, true
	}
	p.write(w, http.StatusOK, "page.html", v)
}

// checkDashboardRole refuses a caller who could not read anything in the dashboard.
func checkDashboardRole(who Principal) error {
	if who.Role.Allows(api.Viewer) {
		return nil
	}
	return api.Errorf(api.NotPermitted, "%s has the role %s, but the dashboard requires the role %s or higher",
		who.Name, who.Role, api.Viewer)
}

// loginView is the data of the login form.
type loginView struct {
	Problem string
	SignIn  bool // single sign-on is configured
}

// refuseLogin shows the login form with an error.
func (p *page) refuseLogin(w http.ResponseWriter, r *http.Request, err error) {
	f := refusalOf(r.Context(), p.log, w, err)
	visitOf(r.Context()).refused = f.Code
	problem := redact.Value(p.routes.redactor, f).Detail
	p.write(w, f.Status, "login.html", loginView{Problem: problem, SignIn: p.gate.identities.Settings().SignIn})
}

// login begins a session for the token in the form.
func (p *page) login(w http.ResponseWriter, r *http.Request) {
	c := callerOf(r.Context())
	if !p.gate.inForce(c) {
		http.Redirect(w, r, "/", http.StatusSeeOther)
		return
	}
	v := visitOf(r.Context())
	bearer := strings.TrimSpace(r.PostFormValue("token"))
	var err error = api.Errorf(api.Unauthorized, "enter a token of at most %d bytes", maxBearer)
	who := Principal{}
	if bearer != "" && len(bearer) <= maxBearer {
		who, err = p.gate.authenticate(r.Context(), c, bearer)
	}
	if err == nil {
		v.principal, err = who, checkDashboardRole(who)
	}
	if err != nil {
		p.refuseLogin(w, r, err)
		return
	}
	if who.Session != "" {
		p.signedIn(w, r, bearer, "", nil)
		return
	}
	p.gate.sessions.end(r)
	http.SetCookie(w, p.gate.cookie(r, p.gate.sessions.begin(bearer, c.source), sessionLife))
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// logout ends the request's session.
func (p *page) logout(w http.ResponseWriter, r *http.Request) {
	p.gate.sessions.end(r)
	http.SetCookie(w, p.gate.cookie(r, "", 0))
	if session := r.PostFormValue("session"); api.IsSession(session) {
		if who, _ := p.gate.principalOf(r.Context(), session); who.Session != "" { // it may have ended already
			visitOf(r.Context()).principal = who
		}
	}
	if who := PrincipalOf(r.Context()); who.Session != "" {
		t := api.ChangeOptions{By: who.Name, Reason: "signed out", Wait: api.WaitReachable, Timeout: 2 * time.Second}
		if _, err := p.routes.endOwnSession(r.Context(), t); err != nil {
			p.refuseLogin(w, r, err)
			return
		}
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (p *page) write(w http.ResponseWriter, status int, name string, data any) {
	var out bytes.Buffer
	if err := p.templates.ExecuteTemplate(&out, name, data); err != nil {
		p.log.Error("dashboard rendering failed", "error", err)
		writeFault(w, api.Internal, "internal error; see this node's log for details")
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", cmp.Or(h.Get("Content-Security-Policy"), pagePolicy))
	h.Set("Referrer-Policy", cmp.Or(h.Get("Referrer-Policy"), "same-origin"))
	w.WriteHeader(status)
	_, _ = out.WriteTo(w) // fails only if the client has disconnected
}
