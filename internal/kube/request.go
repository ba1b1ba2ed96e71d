package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"meridian/internal/network/outgoing"
)

var (
	errExpired = errors.New("the resource version has expired")
	errTimeout = errors.New("the API server or the credential plugin did not respond in time")
)

// get requests the objects that match q on a new connection, and returns the body of a
// successful response.
func (c Config) get(ctx context.Context, q Query, params url.Values) (io.ReadCloser, error) {
	l, err := c.Login()
	if err != nil {
		return nil, err
	}
	q.Namespace = cmp.Or(q.Namespace, l.Namespace)
	root := "api"
	if q.Group != "" {
		root = "apis/" + q.Group
	}
	u := l.Server.JoinPath(root, "v1/namespaces", q.Namespace, q.Resource)
	params.Set("fieldSelector", q.Fields)
	params.Set("labelSelector", q.Labels)
	u.RawQuery = params.Encode()
	// The headers must arrive in time. The body of a watch may take longer.
	ctx, cancel := context.WithCancelCause(ctx)
	defer time.AfterFunc(listTimeout, func() { cancel(errTimeout) }).Stop()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	resp, err := l.RoundTrip(r)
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
