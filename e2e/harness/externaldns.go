//go:build linux

package harness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

const WebhookType = "application/external.dns.webhook+json;version=1"

// DNSProvider is a running meridian external-dns.
type DNSProvider struct{ Webhook, Status string }

func StartDNSProvider(t *testing.T, r *Region, args ...string) DNSProvider {
	t.Helper()
	return StartDNSProviderAt(t, r.Server(), r.Display, r.ID, args...)
}

func StartDNSProviderAt(t *testing.T, server, location, cluster string, args ...string) DNSProvider {
	t.Helper()
	p := DNSProvider{porttest.Reserve(t, "127.0.0.1").String(), porttest.Reserve(t, "127.0.0.1").String()}
	args = append([]string{
		"meridian", "external-dns", "--server", server, "--location", location, "--cluster", cluster,
		"--listen", p.Webhook, "--status-listen", p.Status,
	}, args...)
	hosttest.Start(t, nil, args...).Says(t, StartTime, "provider started")
	return p
}

// WebhookExchange is a line of the file that e2e/kubernetes records.
type WebhookExchange struct {
	Route                     string
	Status                    int
	RequestType, ResponseType string
	Request, Response         json.RawMessage
}

// SendTo sends the request, and returns the exchange with the actual response.
func (x WebhookExchange) SendTo(t *testing.T, address string) WebhookExchange {
	t.Helper()
	method, path, _ := strings.Cut(x.Route, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+address+path, bytes.NewReader(x.Request))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", x.RequestType)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	x.Status, x.ResponseType, x.Response = response.StatusCode, response.Header.Get("Content-Type"), bytes.TrimSpace(body)
	return x
}

// WebhookRecord returns an A record, whose check is a connection to the port of the gateways.
func WebhookRecord(name, targets string, annotations ...string) string {
	var properties []string
	for _, a := range append([]string{"health-protocol=TCP", "health-port=8080"}, annotations...) {
		key, value, _ := strings.Cut(a, "=")
		properties = append(properties, fmt.Sprintf(`{"name":"webhook/meridian-%s","value":%q}`, key, value))
	}
	return fmt.Sprintf(`{"dnsName":"%s.gtm.test","recordType":"A","targets":["%s"],"providerSpecific":[%s]}`,
		name, strings.ReplaceAll(targets, " ", `","`), strings.Join(properties, ","))
}

// List begins a synchronization in which Kubernetes asks for the records.
func (p DNSProvider) List(t *testing.T, records ...string) (current, adjusted WebhookExchange) {
	t.Helper()
	adjust := WebhookExchange{Route: "POST /adjustendpoints", RequestType: WebhookType}
	adjust.Request = []byte("[" + strings.Join(records, ",") + "]")
	return WebhookExchange{Route: "GET /records"}.SendTo(t, p.Webhook), adjust.SendTo(t, p.Webhook)
}

// Change is like apply, for a cluster that also has other names.
func (p DNSProvider) Change(t *testing.T, kind, problems string, records ...string) {
	t.Helper()
	p.List(t, WebhookRecord("another", "127.0.9.99"))
	p.Apply(t, kind, problems, records...)
}

// Apply sends changes of one kind, and expects the problems, which are written as NAME:REASON.
func (p DNSProvider) Apply(t *testing.T, kind, problems string, records ...string) {
	t.Helper()
	body := fmt.Sprintf(`{%q:[%s]}`, kind, strings.Join(records, ","))
	got := WebhookExchange{Route: "POST /records", RequestType: WebhookType, Request: []byte(body)}.SendTo(t, p.Webhook)
	want := http.StatusNoContent
	metrics := WebhookExchange{Route: "GET /metrics"}.SendTo(t, p.Status).Response
	for problem := range strings.FieldsSeq(problems) {
		name, reason, _ := strings.Cut(problem, ":")
		if slices.Contains([]string{"contested", "invalid_annotation", "not_owned", "rejected"}, reason) {
			want = http.StatusServiceUnavailable
		}
		if !bytes.Contains(metrics, fmt.Appendf(nil, `{host="%s.gtm.test",reason=%q} 1`, name, reason)) {
			t.Errorf("got the metrics\n%s\nwant the problem %s", metrics, problem)
		}
	}
	if got.Status != want {
		t.Fatalf("%s: got %d %s, want %d", body, got.Status, got.Response, want)
	}
}
