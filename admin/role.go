package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"meridian/admin/api"
)

// roleExtension is the OpenAPI extension that names the role an operation requires.
const roleExtension = "x-meridian-role"

// dryRunRoleExtension names a lower role that is enough for a dry run of an operation.
const dryRunRoleExtension = "x-meridian-dry-run-role"

// previewKey is the key of spec.preview in the metadata of an operation.
const previewKey = "preview"

// open marks operations that do not require a role.
const open api.Role = "none"

// least returns the minimum role for an operation. Unless the spec sets one, it is
// viewer for reads and admin for changes.
func (s spec) least() api.Role {
	switch {
	case s.role != "":
		return s.role
	case s.method == http.MethodGet:
		return api.Viewer
	default:
		return api.Admin
	}
}

// restrict documents the role that an operation needs.
func restrict(op *huma.Operation, need api.Role) {
	op.Extensions = map[string]any{roleExtension: string(need)}
	if need == open {
		op.Security = []map[string][]string{{}}
	}
}

// withRole is a huma middleware: it refuses callers whose role or profiles do not permit
// the request, and records the operation.
func (r *routes) withRole(c huma.Context, next func(huma.Context)) {
	op := c.Operation()
	v := visitOf(c.Context())
	v.operation = op.OperationID
	v.preview, _ = op.Metadata[previewKey].(bool)
	hasDryRun := slices.ContainsFunc(op.Parameters, func(p *huma.Param) bool { return p.Name == "dryRun" })
	v.audit.DryRun = hasDryRun && c.Query("dryRun") == "true"
	need, _ := op.Extensions[roleExtension].(string)
	if lower, ok := op.Extensions[dryRunRoleExtension].(string); ok && v.audit.DryRun {
		need = lower
	}
	f := refusal(v, api.Role(need))
	if f == nil {
		if err := r.checkLimited(c); err != nil {
			f = faultOf(c.Context(), r.log, err)
		}
	}
	if f != nil {
		c.SetHeader("Content-Type", f.ContentType(""))
		c.SetStatus(f.Status)
		_ = json.NewEncoder(c.BodyWriter()).Encode(f) // fails only if the client has disconnected
		return
	}
	next(c)
}

// permit is withRole for handlers that do not use huma.
func permit(need api.Role, operation string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := visitOf(r.Context())
		v.operation = operation
		if f := refusal(v, need); f != nil {
			writeFault(w, f.Code, f.Detail)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// refusal returns the error response if the caller's role is insufficient, and nil
// otherwise.
func refusal(v *visit, need api.Role) *api.Fault {
	if need == open || v.principal.Role.Allows(need) {
		return nil
	}
	v.refused = api.NotPermitted
	text := fmt.Sprintf("%s has the role %s, but this request requires the role %s", v.principal.Name, v.principal.Role, need)
	if v.principal.Session != "" {
		text += "; in an emergency, use a token, or run meridian logout and use the Unix socket"
	}
	return newFault(api.NotPermitted, text)
}
