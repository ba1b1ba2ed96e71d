package backend

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strings"
	"time"
)

// sessionValue returns the session cookie value that identifies a pool member. It is an
// HMAC, so clients can neither decode nor forge it.
func sessionValue(key []byte, pool, backend string) string {
	h := hmac.New(sha256.New, key)
	h.Write([]byte("session\x00" + strings.ToLower(pool) + "\x00" + strings.ToLower(backend)))
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:18])
}

// sessionFrom returns the value of the pool's session cookie in r, or "" if r has no
// valid one.
func (p *pool) sessionFrom(r *http.Request) string {
	if p.config.SessionCookie == "" {
		return ""
	}
	for _, cookie := range r.CookiesNamed(p.config.SessionCookie) {
		if p.sessions[cookie.Value] != nil {
			return cookie.Value // r may also carry cookies of this name for other paths or domains
		}
	}
	return ""
}

// setSessionCookie adds a cookie to res that binds the client to m. It does nothing if
// the client is already bound to m, or if a shared cache could serve the response to
// other clients.
func (p *pool) setSessionCookie(res *http.Response, m *member, session string, r *http.Request) {
	if p.config.SessionCookie == "" || session == m.session || sharedCacheable(res.Header) {
		return
	}
	cookie := http.Cookie{
		Name: p.config.SessionCookie, Value: m.session, Path: "/",
		HttpOnly: true, Secure: r.Header.Get("X-Forwarded-Proto") == "https",
	}
	if cookie.Secure && r.Header.Get("Sec-Fetch-Site") == "cross-site" {
		cookie.SameSite = http.SameSiteNoneMode // otherwise browsers omit the cookie from cross-site requests
	}
	if res.Header == nil {
		res.Header = http.Header{}
	}
	res.Header.Add("Set-Cookie", cookie.String())
}

// sharedCacheable reports whether the response headers h allow a shared cache to serve
// the response to any client (RFC 9111 §3 and §4.2).
func sharedCacheable(h http.Header) bool {
	directives := map[string]string{}
	for _, line := range h["Cache-Control"] {
		for one := range strings.SplitSeq(strings.ToLower(line), ",") {
			name, value, _ := strings.Cut(strings.TrimSpace(one), "=")
			directives[name] = strings.Trim(value, `"`)
		}
	}
	for _, never := range []string{"private", "no-store", "no-cache"} {
		if _, given := directives[never]; given {
			return false
		}
	}
	if seconds := cmp.Or(directives["s-maxage"], directives["max-age"]); seconds != "" {
		return seconds != "0"
	}
	if _, public := directives["public"]; public {
		return true
	}
	expires, err := http.ParseTime(h.Get("Expires"))
	return err == nil && time.Now().Before(expires)
}
