package pipeline

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"meridian/gateway/backend"
	"meridian/gateway/wire/urlpath"
)

// maxRedirects limits how many redirects forward-request follows.
const maxRedirects = 10

// redirected follows the redirects of a response (RFC 9110 §15.4), as far as
// that is possible without the request's body, which has already been sent. Only the
// original server gets the client certificate and the client's Host of the first call.
func (x *exchange) redirected(
	ctx context.Context, r *http.Request, resp *http.Response, first *backend.Call,
) (*http.Response, error) {
	send, cert, clientHost := x.g.set.At, first.ClientCertificate, ""
	if first.KeptHost {
		clientHost = first.ClientHost
	}
	for range maxRedirects {
		if resp.Request == nil {
			return resp, nil // without the URL of the response the redirect cannot be resolved
		}
		next := redirection(resp.Request.URL, clientHost, r, resp)
		if next == nil {
			return resp, nil
		}
		_ = resp.Body.Close() // only the next response is used
		if !sameOrigin(resp.Request.URL, next.URL) {
			send, cert, clientHost = x.g.set.AtUntrusted, nil, ""
		}
		next.Host = clientHost
		call := backend.Call{Timeout: first.Timeout, HTTPVersion: first.HTTPVersion, Retry: true, ClientCertificate: cert}
		var err error
		resp, err = send(&url.URL{Scheme: next.URL.Scheme, Host: next.URL.Host}).Do(next.WithContext(ctx), &call)
		x.note(&call, err)
		if err != nil {
			return nil, err
		}
		r = next
	}
	return resp, nil
}

// redirection returns the request to which a response redirects; nil if it does
// not redirect, or if the request cannot be repeated. at is the URL of the
// response, and clientHost is empty unless that server received the client's Host.
func redirection(at *url.URL, clientHost string, r *http.Request, resp *http.Response) *http.Request {
	method := redirectedMethod(r, resp.StatusCode)
	to := redirectedTo(at, resp.Header.Get("Location"))
	if to != nil && clientHost != "" && hostOf(to.Host) == hostOf(clientHost) {
		// The server refers to itself by the client's Host, which must not choose where the gateway connects.
		if port := to.Port(); port != "" && port != at.Port() && !strings.HasSuffix(clientHost, ":"+port) {
			return nil
		}
		to.Scheme, to.Host = at.Scheme, at.Host
	}
	if method == "" || to == nil {
		return nil
	}
	next := r.Clone(r.Context())
	next.Method, next.URL, next.Host = method, to, ""
	next.Body, next.ContentLength, next.GetBody = http.NoBody, 0, nil
	next.Header.Del("Content-Length")
	if method != r.Method {
		next.Header.Del("Content-Type")
	}
	if !sameOrigin(at, to) {
		maps.DeleteFunc(next.Header, func(name string, _ []string) bool { return !forAnybody(name) })
	}
	return next
}

// sameOrigin reports whether two URLs have the same scheme, host and port.
func sameOrigin(a, b *url.URL) bool { return a.Scheme == b.Scheme && strings.EqualFold(a.Host, b.Host) }

// forAnybody reports whether a header may be sent to a server other than the original
// one. Other headers may contain credentials or identify the client.
func forAnybody(name string) bool {
	switch name {
	case "Accept", "Accept-Charset", "Accept-Encoding", "Accept-Language", "Cache-Control", "Pragma", "Range", "If-Match", "If-None-Match",
		"If-Modified-Since", "If-Unmodified-Since", "If-Range", "Prefer", "User-Agent", "Traceparent", "Tracestate",
		"X-Request-Id", "Via", "Cdn-Loop":
		return true
	}
	return false
}

// redirectedTo parses a Location; nil if it cannot be followed.
func redirectedTo(at *url.URL, location string) *url.URL {
	ref, err := urlpath.Parse(location)
	if err != nil || location == "" {
		return nil
	}
	to := at.ResolveReference(ref)
	if to.Scheme != "http" && to.Scheme != "https" || to.Host == "" || to.User != nil {
		return nil
	}
	return to
}

// redirectedMethod returns the method of the next request; "" if the redirect
// is not followed.
func redirectedMethod(r *http.Request, status int) string {
	safe := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther:
		if safe {
			return r.Method
		}
		if status == http.StatusSeeOther || r.Method == http.MethodPost {
			return http.MethodGet
		}
	case http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		if safe || r.Body == nil || r.Body == http.NoBody {
			return r.Method
		}
	}
	return ""
}
