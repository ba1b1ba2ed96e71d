package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

const (
	refusalsPerSecond = 10 // limit on audit entries for rejected requests from authenticated callers
	strangersPerHour  = 60 // the same limit for unauthenticated callers
	refusalBurst      = 100
	repeatsPerHour    = 1 // limit for a rejected read or preview that its caller keeps repeating
	repeatBurst       = 3
)

// trail writes every change to the audit log, and rejected requests up to a rate limit.
// Reads and previews are written only if access is denied.
// It writes the entry before the response is sent, so that a caller never sees a
// response that is not yet logged.
type trail struct {
	log       *AuditLog // nil if there is no audit log
	metrics   *metrics
	known     *rates // limits refused attempts of authenticated callers
	strangers *rates // separate limit for unauthenticated callers, so that they cannot exhaust the first
	repeats   *rates // keeps a caller that polls from using up those limits
}

func newTrail(log *AuditLog, m *metrics) *trail {
	return &trail{
		log: log, metrics: m,
		known: newRates(refusalsPerSecond, refusalBurst), strangers: newRates(strangersPerHour/3600.0, refusalBurst),
		repeats: newRates(repeatsPerHour/3600.0, repeatBurst),
	}
}

// record is the outermost step of the guard: it also sees the result of panics.
func (t *trail) record(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := &visit{}
		rec := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
		r = r.WithContext(context.WithValue(r.Context(), visitKey{}, v))
		defer func() { t.write(r, v, rec.status) }()
		next.ServeHTTP(rec, r)
	})
}

func (t *trail) write(r *http.Request, v *visit, status int) {
	if t.log == nil || !t.wanted(r, v, status) {
		return
	}
	if err := t.log.Append(v.entry(r, status)); err != nil {
		t.metrics.unaudited.Inc() // the audit log has already reported the cause
	}
}

// wanted reports whether a request is written to the audit log.
func (t *trail) wanted(r *http.Request, v *visit, status int) bool {
	action := v.isAction(r)
	denied := slices.Contains([]int{
		http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests, http.StatusMisdirectedRequest,
	}, status)
	conflict := action && status == http.StatusConflict
	if !denied && !conflict {
		return action && v.principal.Role != "" && v.operation != reportLoad && v.operation != reportBGPSpeaker
	}
	if (action || !t.isRepeat(r, v, status)) && t.room(v.principal) {
		return true
	}
	t.log.Skip()
	return false
}

// isAction reports whether a request asks for a change or a sign-in, as opposed to a read or a preview.
func (v *visit) isAction(r *http.Request) bool {
	return (changes(r) || v.operation == finishLogin) && !v.preview && !v.audit.DryRun
}

// isRepeat reports whether a caller has repeated a rejected request too often for it to be logged again.
// Without credentials, the path makes no difference.
func (t *trail) isRepeat(r *http.Request, v *visit, status int) bool {
	key := fmt.Sprintf("%s %d", callerOf(r.Context()).source, status)
	if v.principal.Name != "" {
		key += fmt.Sprintf(" %s %.256s", v.principal.Name, r.URL.Path)
	}
	_, ok := t.repeats.take(key)
	return !ok
}

// room reports whether the rate limit allows logging another rejected request from a
// caller.
func (t *trail) room(p Principal) bool {
	if p.Role == "" {
		_, ok := t.strangers.take("")
		return ok
	}
	_, ok := t.known.take(p.Name)
	return ok
}

// status returns s with the head of the log, and with its problems.
func (t *trail) status(s api.Status) api.Status {
	if t.log == nil {
		return s
	}
	head := t.log.Head()
	s.Audit = &head
	if head.Missed > 0 {
		s.OK = false
		s.Problems = append(slices.Clone(s.Problems), api.NewProblem(catalogue.AuditGap, "audit",
			"the audit log cannot be written, so changes are not being recorded; see this node's log for the cause"))
	}
	return s
}

// auditOf returns the request's audit entry, for handlers to fill.
func auditOf(ctx context.Context) *api.AuditEntry { return &visitOf(ctx).audit }

// entry builds the audit entry for a completed request.
func (v *visit) entry(r *http.Request, status int) api.AuditEntry {
	e := v.audit
	e.Note = strings.TrimSpace(e.Note + v.principal.Run)
	e.Subject, e.Profiles = v.principal.Subject, v.principal.profiles()
	e.At, e.Principal, e.Role, e.Remote = time.Now().UTC(), v.principal.Name, v.principal.Role, callerOf(r.Context()).remote
	e.Method, e.Path, e.Operation, e.Status, e.Outcome = r.Method, r.URL.EscapedPath(), v.operation, status, "done"
	e.Operation = cmp.Or(e.Operation, "none")
	switch {
	case status >= http.StatusInternalServerError:
		e.Outcome = "failed"
	case status >= http.StatusBadRequest:
		e.Outcome = "refused"
	}
	if e.Outcome != "done" {
		e.Code = v.refused
	}
	return e
}

// noteChange adds an accepted change to an entry.
func noteChange(e *api.AuditEntry, c api.Change) {
	e.Change = c.ID // empty if nothing had to change
	if (c.Kind == "intent" || c.Kind == "subscription") && c.Property != "" {
		e.Set = c.Property + "=" + c.Value
	}
}
