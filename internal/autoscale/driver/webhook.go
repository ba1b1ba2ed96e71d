package driver

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"meridian/internal/network/outgoing"
	"meridian/internal/text/textfile"
)

// webhook is the driver that posts scaling requests to a URL.
type webhook struct {
	*Webhook
	transport http.RoundTripper
}

// Notify informs a webhook of a scaling request, which another driver may have executed. It returns
// an excerpt of the response.
func Notify(ctx context.Context, transport http.RoundTripper, w *Webhook, req Request) (status string, err error) {
	return webhook{w, transport}.Scale(ctx, req)
}

// Units reports that the count is unknown, because a webhook cannot be queried.
func (w webhook) Units(context.Context) (n int, known bool, err error) { return 0, false, nil }

// Shutdown has nothing to release.
func (w webhook) Shutdown(context.Context) error { return nil }

// Scale posts the request to the webhook.
// It returns the start of the response body, which the status of the scaling operation shows.
func (w webhook) Scale(ctx context.Context, req Request) (string, error) {
	keys, err := w.keys()
	if err != nil {
		return "", err
	}
	body, err := json.Marshal(notificationOf(req, w.Properties))
	if err != nil {
		return "", fmt.Errorf("encoding the webhook request: %w", err)
	}
	m := &outgoing.Message{ID: req.ID, URL: w.URL, Keys: keys, Body: body, Timeout: w.Timeout}
	return outgoing.Post(ctx, w.transport, m)
}

// keys reads the signing keys. It returns nil if no key file is configured.
func (w webhook) keys() ([][]byte, error) {
	if w.KeyFile == "" {
		return nil, nil
	}
	return textfile.ReadKeys(w.KeyFile, "24, 32, 48 or 64", 24, 32, 48, 64)
}

// notification is the payload of an Azure Monitor autoscale webhook.
type notification struct {
	Version    string              `json:"version"`
	Status     string              `json:"status"`
	Operation  string              `json:"operation"`
	Context    notificationContext `json:"context"`
	Properties map[string]string   `json:"properties"`
}

// notificationContext identifies the scaled resource and its old and new capacity.
type notificationContext struct {
	Timestamp         time.Time `json:"timestamp"`
	ID                string    `json:"id"`
	Name              string    `json:"name"`
	Details           string    `json:"details"`
	SubscriptionID    string    `json:"subscriptionId"`
	ResourceGroupName string    `json:"resourceGroupName"`
	ResourceName      string    `json:"resourceName"`
	ResourceType      string    `json:"resourceType"`
	ResourceID        string    `json:"resourceId"`
	PortalLink        string    `json:"portalLink"`
	OldCapacity       string    `json:"oldCapacity"`
	NewCapacity       string    `json:"newCapacity"`
}

// notificationOf builds the payload for a request. IDs use Azure's format because receivers parse
// them. The service appears as the resource group and the location as the resource.
func notificationOf(req Request, properties map[string]string) notification {
	operation := "Scale Out"
	if req.To < req.From {
		operation = "Scale In"
	}
	if properties == nil {
		properties = map[string]string{}
	}
	const subscription, kind = "meridian", "Meridian/locations"
	group := "/subscriptions/" + subscription + "/resourceGroups/" + req.Service + "/providers/"
	setting := cmp.Or(req.Setting, "manual")
	return notification{
		Version: "1.0", Status: "Activated", Operation: operation, Properties: properties,
		Context: notificationContext{
			Timestamp: req.At.UTC(), Name: setting, ID: group + "microsoft.insights/autoscalesettings/" + setting,
			Details:        strings.TrimSuffix(fmt.Sprintf("%s scales %s from %d to %d units: %s", req.By, req.Display, req.From, req.To, req.Reason), ": "),
			SubscriptionID: subscription, ResourceGroupName: req.Service,
			ResourceName: req.Location, ResourceType: kind, ResourceID: group + kind + "/" + req.Location,
			OldCapacity: strconv.Itoa(req.From), NewCapacity: strconv.Itoa(req.To),
		},
	}
}
