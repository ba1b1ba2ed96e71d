package access

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/replica"
)

const (
	// maxPerPerson keeps one person from filling the table. Ended sessions count until their records expire.
	maxPerPerson = 200
	// replicationWait is how long a sign-in waits for the other nodes.
	replicationWait = 2 * time.Second
)

// digest derives a value from a secret. The values for different purposes reveal nothing about each other.
func digest(purpose, secret string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(purpose+" "+secret)))
}

func sessionID(verifier string) string { return digest("id", verifier)[:20] }

// expires also applies a lifetime that has been shortened since the sign-in.
func (v session) expires(c *configs.SignIn) time.Time {
	return v.Created.Add(min(v.Lifetime, c.SessionLifetime))
}

// Prove returns the proof that this node knows a session, or an empty one.
func (s *Service) Prove(id, host, nonce string) api.SessionProof {
	if found := s.sessions.Of(id); len(found) > 0 {
		return api.ProveSession(found[0].Value.Hash, host, nonce)
	}
	return api.SessionProof{}
}

func (s *Service) authenticateSession(bearer string) (none admin.Principal, _ error) {
	id := api.SessionID(bearer)
	c, found := s.config().SignIn, s.sessions.Of(id)
	if len(found) == 0 || subtle.ConstantTimeCompare([]byte(found[0].Value.Hash), []byte(api.HashSession(bearer))) != 1 {
		return none, refuse("the session has expired, or this node does not know it; sign in again")
	}
	v := found[0].Value
	suspended := admin.Principal{Name: v.Name, Subject: v.Issuer + " " + v.Subject, Session: id}
	switch {
	case v.Ended:
		return none, refuse("the session has been ended; sign in again")
	case c == nil || !configs.SameIssuer(c.Issuer, v.Issuer):
		return suspended, refuse("the session is from %s, which this node's plan does not have in access.signIn",
			v.Issuer)
	case !time.Now().Before(v.expires(c)):
		return suspended, refuse("the session has expired; sign in again")
	}
	p := v.principal(&c.IdentityProvider, s.opts.Service())
	if p.Session = id; p.Role == "" {
		return suspended, refuse("no access rule matches the session of %s any more; sign in again", v.Name)
	}
	p.Identity, p.Expires = credential{identity: v.identity}.encode(), v.expires(c).UTC()
	return p, nil
}

// begin creates a session, and waits briefly until the other nodes have it.
func (s *Service) begin(ctx context.Context, c *configs.SignIn, v session) (api.Login, error) {
	bearer := api.SessionPrefix + v.id + "-" + rand.Text()
	v.Hash = api.HashSession(bearer)
	v.Created, v.Lifetime, v.Node = time.Now().UTC(), c.SessionLifetime, s.opts.Node
	change, err := s.add(ctx, v)
	if err != nil {
		return api.Login{}, err
	}
	change.Await(ctx, api.WaitReachable, replicationWait)
	return api.Login{Session: s.describe(c, v), Clear: bearer, Warning: v.warning}, nil
}

func (s *Service) add(ctx context.Context, v session) (*replica.Change, error) {
	s.creating.Lock()
	defer s.creating.Unlock()
	if err := s.checkUnused(v.id); err != nil {
		return nil, err
	}
	own := 0
	for _, e := range s.sessions.Entries() {
		if e.Value.Subject == v.Subject {
			own++
		}
	}
	if own >= maxPerPerson {
		return nil, api.Errorf(api.Conflict, "%s has signed in %d times recently, which is the limit; "+
			"use one of those sessions, or wait until one expires", v.Name, own)
	}
	change := s.newChange(v.id, api.ChangeOptions{By: v.Name, Reason: "signed in", Wait: api.WaitReachable})
	return s.sessions.Any.Commit(ctx, replica.Batch{
		Drafts: []cluster.Draft{v.draft()}, Change: &change,
		Bypass: []string{catalogue.CheckStored}, // a full disk must not lock people out
	})
}

func (s *Service) checkUnused(id string) error {
	if len(s.sessions.Of(id)) > 0 {
		return refuse("the code of this sign-in has already been used; sign in again")
	}
	return nil
}

func (s *Service) newChange(name string, t api.ChangeOptions) api.Change {
	out := t.NewChange("token", "session/"+name, s.opts.Node)
	out.ID = "session-" + strings.ToLower(rand.Text()[:12])
	return out
}

func (s *Service) describe(c *configs.SignIn, v session) api.Session {
	if c == nil || !configs.SameIssuer(c.Issuer, v.Issuer) {
		c = &configs.SignIn{SessionLifetime: v.Lifetime}
	}
	return api.Session{
		ID: v.id, Caller: v.principal(&c.IdentityProvider, s.opts.Service()).Caller(),
		Created: v.Created, Expires: v.expires(c), Node: v.Node, Remote: v.Remote,
	}
}

// Sessions lists the sessions that have neither ended nor expired.
func (s *Service) Sessions() (out []api.Session) {
	for _, e := range s.sessions.Entries() {
		if described := s.describe(s.config().SignIn, e.Value); !e.Value.Ended && time.Now().Before(described.Expires) {
			out = append(out, described)
		}
	}
	slices.SortFunc(out, func(a, b api.Session) int { return a.Created.Compare(b.Created) })
	return out
}

// EndSessions ends the session with an ID, those of a person, or all of them for "*".
func (s *Service) EndSessions(ctx context.Context, which string, t api.ChangeOptions) (api.Change, error) {
	var drafts []cluster.Draft
	person := personPrefix + strings.TrimPrefix(which, personPrefix)
	for _, e := range s.sessions.Entries() {
		if v := e.Value; !v.Ended && (which == "*" || which == v.id || strings.EqualFold(person, v.Name)) {
			drafts = append(drafts, v.ended())
		}
	}
	if len(drafts) == 0 && which != "*" {
		return api.Change{}, api.Errorf(api.NotFound, "no session matches %.100q; run meridian session list to see them", which)
	}
	out := s.newChange(which, t)
	out.Notes = append(out.Notes, "this ends "+api.Counted(len(drafts), "session"))
	if out.Noop = len(drafts) == 0; out.Noop || t.DryRun {
		out.ID = ""
		return out, nil
	}
	change, err := s.sessions.Any.Commit(ctx, replica.Batch{Drafts: drafts, Bypass: t.Bypass, Change: &out})
	if err != nil {
		return out, err
	}
	return change.Await(ctx, t.Wait, t.Timeout), nil
}
