package admin

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/internal/lru"
)

const (
	maxSessions = 256
	sessionIdle = 15 * time.Minute // idle timeout of a session
	sessionLife = 8 * time.Hour
	// csrfHeader carries the session's CSRF secret in mutating requests. Pages from other
	// sites cannot read the secret.
	csrfHeader = "Meridian-Csrf"
)

// sessions holds the dashboard sessions. A session cookie replaces the token used to
// log in. A session is bound to the address that started it, and ends when its token is
// no longer valid.
type sessions struct {
	mu   sync.Mutex
	live lru.Map[[sha256.Size]byte, *session] // by hash of the cookie
}

type session struct {
	bearer string
	source string // of the caller
	csrf   string
	begun  time.Time
	used   time.Time
}

func newSessions() *sessions { return &sessions{} }

// begin makes a session for a valid token. At the limit, the token with the most
// sessions loses its least recently used one, so that one token cannot log out the others.
func (s *sessions) begin(bearer, source string) (cookie string) {
	cookie = rand.Text()
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.live.Len() >= maxSessions {
		s.evict(now)
	}
	s.live.Put(sha256.Sum256([]byte(cookie)), &session{bearer: bearer, source: source, csrf: rand.Text(), begun: now, used: now})
	return cookie
}

// evict ends one session. The caller must hold s.mu.
func (s *sessions) evict(now time.Time) {
	if s.live.Evict(func(o *session) bool { return o.over(now) }) != nil {
		return
	}
	count, most := map[string]int{}, 0
	for _, o := range s.live.All() {
		count[o.bearer]++
		most = max(most, count[o.bearer])
	}
	s.live.Evict(func(o *session) bool { return count[o.bearer] == most })
}

func (o *session) over(now time.Time) bool {
	return now.Sub(o.used) > sessionIdle || now.Sub(o.begun) > sessionLife
}

// end ends a request's session.
func (s *sessions) end(r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.live.Delete(cookieOf(r))
}

// find returns a request's session. It returns false if there is none or it has
// expired.
func (s *sessions) find(r *http.Request) (session, bool) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	key := cookieOf(r)
	one := s.live.Get(key)
	if one == nil || one.source != callerOf(r.Context()).source {
		return session{}, false
	}
	if one.over(now) {
		s.live.Delete(key)
		return session{}, false
	}
	one.used = now
	return *one, true
}

// identify returns the principal of a request's session, by checking its token
// again.
func (s *sessions) identify(r *http.Request, g *gate) (p Principal, found bool, err error) {
	one, ok := s.find(r)
	if !ok {
		return Principal{}, false, nil
	}
	p, err = g.principalOf(r.Context(), one.bearer)
	switch {
	case unauthorized(err):
		s.end(r)
		return Principal{}, false, nil
	case err != nil:
		return Principal{}, true, err
	case changes(r) && !one.signs(r):
		return Principal{}, true, api.Errorf(api.Forbidden, "header %s is missing or does not match this session; reload the page", csrfHeader)
	}
	return p, true, nil
}

// signs reports whether a request has the session's CSRF secret.
func (o *session) signs(r *http.Request) bool {
	return r.URL.Path == logoutPath || subtle.ConstantTimeCompare([]byte(o.csrf), []byte(r.Header.Get(csrfHeader))) == 1
}

// cookieName returns the name of the session cookie. Over TLS, the name makes browsers
// accept the cookie only from this exact host.
func cookieName(r *http.Request) string {
	if r.TLS != nil {
		return "__Host-meridian"
	}
	return "meridian"
}

// cookieOf returns the key of a request's session.
func cookieOf(r *http.Request) [sha256.Size]byte {
	cookie, err := r.Cookie(cookieName(r))
	if err != nil {
		return [sha256.Size]byte{}
	}
	return sha256.Sum256([]byte(cookie.Value))
}

// cookie returns a session's cookie, or its deletion if value is empty.
func (g *gate) cookie(r *http.Request, value string, life time.Duration) *http.Cookie {
	c := &http.Cookie{
		Name: cookieName(r), Value: value, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || strings.HasPrefix(g.listedOrigin(r), "https:"), MaxAge: int(life.Seconds()),
	}
	if value == "" {
		c.MaxAge = -1
	}
	return c
}

// Paths of the dashboard's sessions.
const (
	loginPath  = "/login"
	logoutPath = "/logout"
)
