//go:build linux

package harness

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/hosttest"
)

// StartDrill starts a drill at a region and returns its id.
func (r *Region) StartDrill(t *testing.T, o api.DrillOrder) string {
	t.Helper()
	c, err := r.API.StartDrill(t.Context(), o, api.ChangeOptions{Reason: "test", Timeout: 5 * time.Second})
	if err != nil {
		t.Fatalf("starting a drill of %s at %s: %v", o.Location, r.Name, err)
	}
	return strings.TrimPrefix(c.Object, "drill/")
}

// AwaitHealthy waits until the regions know each other and all locations are up.
func (c *Cluster) AwaitHealthy(t *testing.T) {
	t.Helper()
	c.Settled(t, c.Regions...)
	for _, r := range c.Regions {
		hosttest.Eventually(t, StartTime, r.Name+" finding all locations well", func() (bool, string) {
			all, err := r.API.Locations(t.Context())
			for i := range all.Locations {
				if all.Locations[i].Status != "Online" {
					err = fmt.Errorf("%s is %s", all.Locations[i].ID, all.Locations[i].Status)
				}
			}
			return err == nil, fmt.Sprint(err)
		})
	}
}

// AdminPort is where the admin API of these tests listens, beside its socket.
const AdminPort = 8053

func (r *Region) AdminAddress() string { return netip.AddrPortFrom(r.Address, AdminPort).String() }

// Call makes a request to a region's admin API over TCP.
func (c *Cluster) Call(t *testing.T, r *Region, token, method, path, body string, header http.Header) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+r.AdminAddress()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(req.Header, header)
	if body != "" && req.Header.Get("Content-Type") == "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }() // the body was only read
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode == http.StatusUnauthorized && !strings.HasPrefix(resp.Header.Get("Www-Authenticate"), "Bearer") {
		t.Errorf("%s %s: 401 with WWW-Authenticate %q, want Bearer", method, path, resp.Header.Get("Www-Authenticate"))
	}
	return resp.StatusCode, string(text)
}

// Proposed returns the service document with a line appended.
func (c *Cluster) Proposed(line string) api.Bundle {
	return api.Bundle{Document: c.Service() + line + "\n", Name: "service.yaml"}
}

// Put applies a plan at a region and waits for all reachable nodes.
func (r *Region) Put(t *testing.T, b api.Bundle) (api.Change, error) {
	t.Helper()
	return r.API.PutPlan(t.Context(), b, "", api.ChangeOptions{Reason: "test", Timeout: StartTime})
}

func (r *Region) MustPut(t *testing.T, b api.Bundle) api.Change {
	t.Helper()
	c, err := r.Put(t, b)
	if err != nil {
		t.Fatalf("changing the plan at %s: %v", r.Name, err)
	}
	return c
}

func (r *Region) NewToken(t *testing.T, name, role string, profiles ...string) string {
	t.Helper()
	made, err := r.API.AddToken(t.Context(), api.TokenOrder{Name: name, Role: role, Profiles: profiles}, api.ChangeOptions{Wait: api.WaitAll})
	if err != nil {
		t.Fatal(err)
	}
	return made.Clear
}
