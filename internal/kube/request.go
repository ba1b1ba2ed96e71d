package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"meridian/internal/network/outgoing"
)

// pingInterval is how long a connection may be silent before it is checked, and how long
// the check may take.
const pingInterval = 15 * time.Second

var (
	errExpired = errors.New("the resource version has expired")
	errTimeout = errors.New("the API server did not respond in time")
)

// get requests the objects that match q on a new connection, and returns the body of a
// successful response.
func (c Config) get(ctx context.Context, q Query, params url.Values) (io.ReadCloser, error) {
	l, err := c.Login()
	if err != nil {
		return nil, err
	}
	detectDeadConnections(l.Transport)
	q.Namespace = cmp.Or(q.Namespace, l.Namespace)
	root := "api"
	if q.Group != "" {
		root = "apis/" + q.Group
	}
	u := l.Server.JoinPath(root, "v1/namespaces", q.Namespace, q.Resource)
	params.Set("fieldSelector", q.Fields)
	params.Set("labelSelector", q.Labels)
	u.RawQuery = params.Encode()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	l.SetHeaders(r)
	resp, err := l.Transport.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("contacting the API server: %w", outgoing.Cause(ctx, err))
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, outgoing.MaxAnswer)) // the status code is enough if this fails
	return nil, statusError(q, resp.StatusCode, body)
}

// detectDeadConnections makes a silent watch fail if the server has vanished. HTTP/2 pings
// also work through a TCP load balancer. TCP keep-alives cover servers without HTTP/2.
func detectDeadConnections(t *http.Transport) {
	dialer := net.Dialer{Timeout: listTimeout, KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: pingInterval, Interval: pingInterval / 3, Count: 3}}
	t.DialContext, t.ForceAttemptHTTP2 = dialer.DialContext, true
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: pingInterval, PingTimeout: pingInterval}
	t.TLSHandshakeTimeout, t.ResponseHeaderTimeout = listTimeout, listTimeout
}

// statusError explains a failed request. If body is a Status object, its code takes
// precedence.
func statusError(q Query, code int, body []byte) error {
	status := struct {
		Code    int
		Message string
	}{code, string(body)}
	_ = json.Unmarshal(body, &status) // proxies and overloaded servers send plain text
	message := outgoing.Excerpt(status.Message)
	switch status.Code {
	case http.StatusGone:
		return errExpired
	case http.StatusUnauthorized:
		return fmt.Errorf("the API server rejected the token or certificate: %s", message)
	case http.StatusForbidden:
		return fmt.Errorf("%s; create a Role in namespace %s with the rule {apiGroups: [%q], resources: [%s], verbs: [get, list, watch]}, and a RoleBinding for it",
			message, q.Namespace, q.Group, q.Resource)
	}
	return fmt.Errorf("the API server returned %d: %s", status.Code, message)
}
