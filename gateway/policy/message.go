package policy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/policy/expr"
)

// methodKind is <set-method>GET</set-method>: it changes the request.
func methodKind() kind {
	return kind{
		name: "set-method", in: in(inbound, onError), content: anything,
		compile: func(c *compiler, e *element, _ terms) runner {
			value := c.value(e, attr{name: "method", code: true, want: wantName})
			if value == nil {
				return nil
			}
			if m := value.constant(); m != "" && !httpguts.ValidHeaderFieldName(m) {
				c.refuse(value.src, value.at, "method %q is not a valid HTTP method, such as GET or POST", m)
				return nil
			}
			return func(_ context.Context, r *run) error {
				name := value.name(r)
				if !httpguts.ValidHeaderFieldName(name) {
					return value.invalid(name)
				}
				if r.call != nil {
					r.call.request.Method = name
				} else {
					r.x.Request.HTTP.Method = name
				}
				return r.did("method " + name)
			}
		},
	}
}

// statusKind is <set-status code="…" reason="…" />: it changes the response.
func statusKind() kind {
	return kind{
		name: "set-status", in: everywhere,
		attributes: []attr{
			{name: "code", required: true, code: true, want: wantNumber, min: 200, max: 599},
			{name: "reason", code: true},
		},
		compile: compileStatus,
	}
}

// compileStatus warns of a custom reason: net/http sends the standard one, and
// HTTP/2 has none.
func compileStatus(c *compiler, _ *element, t terms) runner {
	code, reason := t["code"].constant(), t["reason"].constant()
	if n, err := strconv.Atoi(strings.TrimSpace(code)); err == nil && reason != "" && !strings.EqualFold(reason, http.StatusText(n)) {
		c.warn(t["reason"].src, t["reason"].at, "reason %q only sets context.Response.StatusReason, and clients receive %q; to send it, put it in the body or a header", reason, strings.TrimSpace(code+" "+http.StatusText(n)))
	}
	return func(_ context.Context, r *run) error {
		code := t["code"].number(r, http.StatusOK)
		reason := cmp.Or(t["reason"].text(r), http.StatusText(code))
		resp := cmp.Or(r.into, r.x.Response)
		if resp == nil {
			return r.did("there is no response to set the status of")
		}
		resp.Reason = strings.NewReplacer("\r", " ", "\n", " ").Replace(reason)
		resp.HTTP.StatusCode = code
		resp.HTTP.Status = strconv.Itoa(code) + " " + resp.Reason
		return r.did("status " + resp.HTTP.Status)
	}
}

// bodyKind is <set-body>, with literal text, an expression or a Liquid template. It changes
// the request in inbound and backend, otherwise the response.
func bodyKind() kind {
	return kind{
		name: "set-body", in: everywhere, content: anything,
		attributes: []attr{
			{name: "template", want: wantChoice, choices: []string{"liquid", "none"}},
			{name: "xsi-nil", want: wantChoice, choices: []string{"blank", "null"}},
		},
		compile: compileBody,
	}
}

func compileBody(c *compiler, e *element, t terms) runner {
	source := c.bodySource(e, t)
	if source == nil {
		return nil
	}
	response := c.toResponse()
	return func(_ context.Context, r *run) error {
		data, err := source(r)
		if err != nil {
			return err
		}
		of := "the request"
		switch {
		case !response:
			r.x.SetContent(r.x.Request, data)
		case r.call != nil:
			of = "the new request"
			r.x.SetContent(r.call.message, data)
		case r.into != nil:
			of = "the new response"
			r.x.SetContent(r.into, data)
		case r.x.Response == nil:
			return r.did("there is no response to set the body of")
		default:
			of = "the response"
			if resp := r.x.Response.HTTP; r.x.Response == r.clientRange && isByteRange(resp) { // the new body is complete
				resp.StatusCode, resp.Status = http.StatusOK, "200 OK"
				resp.Header.Del("Content-Range")
			}
			r.x.SetContent(r.x.Response, data)
		}
		return r.did(fmt.Sprintf("%d bytes as the body of %s", len(data), of))
	}
}

// basicKind is <authentication-basic>: the name and password that the gateway
// sends to the backend.
func basicKind() kind {
	return kind{
		name: "authentication-basic", in: in(inbound),
		attributes: []attr{{name: "username", required: true, code: true}, {name: "password", required: true, code: true}},
		compile: func(_ *compiler, _ *element, t terms) runner {
			return func(_ context.Context, r *run) error {
				user := t["username"].text(r) + ":" + t["password"].unseen(r)
				h, _ := r.header(r.call != nil)
				h.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user)))
				if r.x.Trace != nil {
					r.hidden.credentials(h)
				}
				return r.did("Authorization: Basic " + mask)
			}
		},
	}
}

// replaceKind is <find-and-replace from="…" to="…" />. It changes the body of
// the request in inbound and backend, otherwise that of the response.
func replaceKind() kind {
	return kind{
		name: "find-and-replace", in: everywhere,
		attributes: []attr{{name: "from", required: true, code: true}, {name: "to", required: true, code: true}},
		compile:    compileReplace,
	}
}

// maxReplaced is the longest body that is searched; the result has the same
// limit.
const maxReplaced = 4 << 20

func compileReplace(c *compiler, _ *element, t terms) runner {
	if t["from"].program == nil && t["from"].literal == "" {
		c.refuse(t["from"].src, t["from"].at, "from must not be empty; set it to the text to replace")
		return nil
	}
	c.noteBodyRead()
	response := c.toResponse()
	return func(_ context.Context, r *run) error {
		from, to := t["from"].text(r), t["to"].text(r)
		var message expr.Message = r.x.Request
		if response {
			if r.x.Response == nil {
				return r.did("there is no response to search")
			}
			message = r.x.Response
		}
		if from == "" {
			return t["from"].invalid(from)
		}
		data, err := expr.ReadContent(message, r.x.Memory, maxReplaced)
		if err != nil {
			return err
		}
		n := bytes.Count(data, []byte(from))
		if n == 0 {
			return r.did("the text was not found in the body")
		}
		size := len(data) + n*(len(to)-len(from))
		if size > maxReplaced {
			return limitError(fmt.Sprintf("the body would exceed %d bytes", maxReplaced))
		}
		if err := r.x.Reserve(size); err != nil {
			return err
		}
		expr.ReplaceContent(message, r.x.Memory, bytes.ReplaceAll(data, []byte(from), []byte(to)))
		return r.did(fmt.Sprintf("replaced %d times", n))
	}
}
