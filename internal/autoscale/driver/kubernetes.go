package driver

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"meridian/internal/kube"
	"meridian/internal/network/outgoing"
)

// kubernetes is the driver whose units are the replicas of a workload. It uses the scale
// subresource, which is the same for all workload kinds. Tokens and certificates are reloaded for
// each request, because they are rotated.
type kubernetes struct {
	*Kubernetes
	pod kube.Pod
}

func newKubernetes(o *Kubernetes) kubernetes {
	return kubernetes{o, kube.CurrentPod()}
}

// scale is the scale subresource (autoscaling/v1).
type scale struct {
	Kind string `json:"kind"`
	Spec struct {
		Replicas int `json:"replicas"` // omitted by the server if 0
	} `json:"spec"`
	Status struct {
		Replicas int `json:"replicas"`
	} `json:"status"`
}

// Shutdown has nothing to release.
func (k kubernetes) Shutdown(context.Context) error { return nil }

// Units returns the desired replica count.
func (k kubernetes) Units(ctx context.Context) (n int, known bool, err error) {
	s, err := k.callScale(ctx, http.MethodGet, nil)
	if err != nil {
		return 0, false, err
	}
	return s.Spec.Replicas, true, nil
}

// Scale sets the desired replica count. It does not wait for the pods.
func (k kubernetes) Scale(ctx context.Context, req Request) (string, error) {
	s, err := k.callScale(ctx, http.MethodPatch, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, req.To))
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s %s: %d replicas desired, %d current", k.Kind, k.Name, s.Spec.Replicas, s.Status.Replicas), nil
}

// maxConflicts is the maximum number of retries after 409 Conflict.
const maxConflicts = 5

// callScale sends a request to the scale subresource. It retries after a conflict, and once after a
// 401 because the token may have just been rotated.
func (k kubernetes) callScale(ctx context.Context, method string, patch []byte) (*scale, error) {
	for conflicts, renewed := 0, false; ; {
		l, err := k.login()
		if err != nil {
			return nil, err
		}
		a, err := k.send(ctx, l, method, patch)
		switch {
		case err != nil:
			return nil, err
		case a.Status == http.StatusConflict && conflicts < maxConflicts:
			conflicts++
		case a.Status == http.StatusUnauthorized && !renewed:
			renewed = true
		case a.OK():
			return readScale(a, l)
		default:
			return nil, a.Refused(k.explain(a, l))
		}
	}
}

// login loads the API server's address and the current credentials.
func (k kubernetes) login() (*kube.Login, error) {
	l, err := kube.Config{Pod: k.pod, Kubeconfig: k.Kubeconfig, Context: k.Context}.Login()
	if err == nil && k.Namespace != "" {
		l.Namespace = k.Namespace
	}
	return l, err
}

// resource returns the resource name used in URLs and RBAC rules, such as "deployments".
func (k kubernetes) resource() string { return strings.ToLower(k.Kind) + "s" }

func (k kubernetes) send(ctx context.Context, l *kube.Login, method string, patch []byte) (*outgoing.Answer, error) {
	u := l.Server.JoinPath("apis/apps/v1/namespaces", l.Namespace, k.resource(), k.Name, "scale")
	u.RawQuery = map[string]string{http.MethodPatch: "fieldManager=meridian"}[method]
	r, err := http.NewRequestWithContext(ctx, method, u.String(), bytes.NewReader(patch))
	if err != nil {
		return nil, err
	}
	if patch != nil {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	return outgoing.Send(l, r, k.Timeout)
}

// readScale decodes a Scale object from a response.
func readScale(a *outgoing.Answer, l *kube.Login) (*scale, error) {
	var out scale
	if err := json.Unmarshal(a.Body, &out); err != nil || out.Kind != "Scale" {
		return nil, fmt.Errorf("%s is not a Kubernetes API server: expected a Scale object, got %v", l.Server.Host, a)
	}
	return &out, nil
}

// explain converts a failed response to an error that suggests a fix.
func (k kubernetes) explain(a *outgoing.Answer, l *kube.Login) error {
	var status struct {
		Message string
		Details struct{ Name string }
	}
	if json.Unmarshal(a.Body, &status) != nil || status.Message == "" {
		if a.Status == http.StatusTooManyRequests || a.Status >= http.StatusInternalServerError {
			return fmt.Errorf("the API server returned %v", a) // plain text when the server is overloaded
		}
		return fmt.Errorf("%s is not a Kubernetes API server: it returned %v", l.Server.Host, a)
	}
	excerpt := outgoing.Excerpt(status.Message)
	switch {
	case a.Status == http.StatusUnauthorized:
		return fmt.Errorf("the API server rejected the token or certificate: %s", excerpt)
	case a.Status == http.StatusForbidden:
		return fmt.Errorf("%s; create a Role in namespace %s with the rule {apiGroups: [apps], resources: [%s/scale], verbs: [get, patch]}, and a RoleBinding for it",
			excerpt, l.Namespace, k.resource())
	case a.Status == http.StatusNotFound && status.Details.Name == k.Name:
		return fmt.Errorf("namespace %s has no %s %s", l.Namespace, k.Kind, k.Name)
	}
	return fmt.Errorf("the API server returned %d: %s", a.Status, excerpt)
}
