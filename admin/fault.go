package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"meridian/admin/api"
)

// newFault returns the problem document for an error kind.
func newFault(kind api.Kind, detail string) *api.Fault {
	status := kind.Status()
	return &api.Fault{Type: "about:blank", Title: http.StatusText(status), Status: status, Detail: detail, Code: kind}
}

// faultOf converts a source's error to a response. Only the text of an *api.Error is
// sent to the client; other errors are logged.
func faultOf(ctx context.Context, log *slog.Logger, err error) *api.Fault {
	var known *api.Error
	switch {
	case errors.As(err, &known):
		return newFault(known.Kind, known.Detail)
	case errors.Is(err, context.DeadlineExceeded):
		return newFault(api.Timeout, "the request timed out")
	case errors.Is(err, context.Canceled) && ctx.Err() != nil:
		return newFault(api.Unavailable, "the request was cancelled")
	}
	log.Error("admin request failed", "error", err)
	return newFault(api.Internal, "internal error; see this node's log for details")
}

// asFault turns huma's own errors into our problem document, and returns other values unchanged.
func asFault(ctx huma.Context, schemas huma.Registry, v any) any {
	model, ok := v.(*huma.ErrorModel)
	if !ok {
		return v
	}
	f := newFault(kindOf(model.Status), model.Detail)
	f.Status = model.Status
	f.Title = http.StatusText(model.Status)
	for _, e := range model.Errors {
		if id := ctx.Operation().OperationID; id == "importKeys" || id == "setSecret" {
			e.Value = nil // it may contain the secret
		}
		f.Errors = append(f.Errors, api.FaultField{Location: e.Location, Message: e.Message, Value: shown(e.Value)})
	}
	if slices.ContainsFunc(f.Errors, func(e api.FaultField) bool { return e.Location == "body" }) {
		f.Detail += bodyHint(ctx.Operation().RequestBody, schemas)
	}
	return f
}

// bodyHint describes the smallest JSON request that an operation accepts.
func bodyHint(body *huma.RequestBody, schemas huma.Registry) string {
	if body == nil || body.Content["application/json"] == nil {
		return ""
	}
	hint := "; send the header Content-Type: application/json"
	object := schemas.SchemaFromRef(cmp.Or(body.Content["application/json"].Schema, &huma.Schema{}).Ref)
	if object == nil || len(object.Required) == 0 {
		return hint
	}
	var fields []string
	for _, name := range object.Required {
		value := map[string]string{"boolean": "true", "string": `"..."`, "array": "[...]"}[object.Properties[name].Type]
		fields = append(fields, fmt.Sprintf("%q: %s", name, cmp.Or(value, "...")))
	}
	return hint + " and a body such as {" + strings.Join(fields, ", ") + "}"
}

// kindOf returns the kind of a status that huma chose.
func kindOf(status int) api.Kind {
	switch {
	case status == http.StatusRequestEntityTooLarge:
		return api.TooLarge
	case status >= 400 && status < 500:
		return api.Invalid
	default:
		return api.Internal
	}
}

// shown limits the length of values quoted from a request.
func shown(v any) any {
	const most = 256
	if s, ok := v.(string); ok && len(s) > most {
		return s[:most] + "…"
	}
	return v
}

// writeFault sends a problem document without going through huma.
func writeFault(w http.ResponseWriter, kind api.Kind, detail string) {
	f := newFault(kind, detail)
	h := w.Header()
	h.Set("Content-Type", f.ContentType(""))
	if f.Status == http.StatusServiceUnavailable {
		h.Set("Retry-After", "1")
	}
	w.WriteHeader(f.Status)
	_ = json.NewEncoder(w).Encode(f) // fails only if the client has disconnected
}
