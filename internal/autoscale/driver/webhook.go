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

// webhook is the driver that sends orders to a web service.
type webhook struct {
	*Webhook
	via http.RoundTripper
}

// Notify sends an order to a webhook, also one that was carried out in another
// way, and returns the start of its answer.
func Notify(ctx context.Context, via http.RoundTripper, w *Webhook, o Order) (answer string, err error) {
	return webhook{w, via}.Scale(ctx, o)
}

// Units reports that the count is unknown, because a webhook cannot be queried.
func (w webhook) Units(context.Context) (n int, known bool, err error) { return 0, false, nil }

// Shutdown has nothing to release.
func (w webhook) Shutdown(context.Context) error { return nil }

// Scale sends the order.
func (w webhook) Scale(ctx context.Context, o Order) (string, error) {
	m, err := w.message(o)
	if err != nil {
		return "", err
	}
	return outgoing.Post(ctx, w.via, m)
}

// message returns the message for an order.
func (w webhook) message(o Order) (*outgoing.Message, error) {
	keys, err := w.keys()
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(notificationOf(o, w.Properties))
	if err != nil {
		return nil, fmt.Errorf("encoding the webhook request: %w", err)
	}
	return &outgoing.Message{ID: o.ID, URL: w.URL, Keys: keys, Body: body, Timeout: w.Timeout}, nil
}

// keys reads the keys that sign; none without a file.
func (w webhook) keys() ([][]byte, error) {
	if w.KeyFile == "" {
		return nil, nil
	}
	return textfile.ReadKeys(w.KeyFile, "24, 32, 48 or 64", 24, 32, 48, 64)
}

// notification is what Azure Monitor sends when it has scaled something.
type notification struct {
	Version    string            `json:"version"`
	Status     string            `json:"status"`
	Operation  string            `json:"operation"`
	Context    scaled            `json:"context"`
	Properties map[string]string `json:"properties"`
}

// scaled says what was scaled, and how.
type scaled struct {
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

// notificationOf returns the notification of an order. Ids have Azure's form,
// because receivers take them apart: the service is the resource group, the
// location the resource.
func notificationOf(o Order, properties map[string]string) notification {
	operation := "Scale Out"
	if o.To < o.From {
		operation = "Scale In"
	}
	if properties == nil {
		properties = map[string]string{}
	}
	const subscription, kind = "meridian", "Meridian/locations"
	group := "/subscriptions/" + subscription + "/resourceGroups/" + o.Service + "/providers/"
	setting := cmp.Or(o.Setting, "manual")
	return notification{
		Version: "1.0", Status: "Activated", Operation: operation, Properties: properties,
		Context: scaled{
			Timestamp: o.At.UTC(), Name: setting, ID: group + "microsoft.insights/autoscalesettings/" + setting,
			Details:        strings.TrimSuffix(fmt.Sprintf("%s scales %s from %d to %d units: %s", o.By, o.Display, o.From, o.To, o.Reason), ": "),
			SubscriptionID: subscription, ResourceGroupName: o.Service,
			ResourceName: o.Location, ResourceType: kind, ResourceID: group + kind + "/" + o.Location,
			OldCapacity: strconv.Itoa(o.From), NewCapacity: strconv.Itoa(o.To),
		},
	}
}
