package admin_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"testing"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/admin/client"
)

// longLists is a source whose lists all have the same number of entries.
type longLists struct {
	*fakeCluster
	admin.HealthSource
	admin.ProfileSource
	length int
}

func (l longLists) Profiles(context.Context) ([]api.Profile, error) {
	return make([]api.Profile, l.length), nil
}

func (l longLists) Health(context.Context) (api.Health, error) {
	return api.Health{Targets: make([]api.TargetHealth, l.length)}, nil
}

func (l longLists) Matrix(context.Context) (api.Matrix, error) {
	return api.Matrix{Targets: make([]api.MatrixTarget, l.length)}, nil
}

func (l longLists) Changes(_ context.Context, limit int) ([]api.Change, error) {
	return make([]api.Change, min(limit, l.length)), nil
}

func (l longLists) Drills(_ context.Context, limit int) (out api.Drills, err error) {
	for range min(limit, l.length) {
		out.Drills = append(out.Drills, api.Drill{Ended: new(at("2026-01-02T03:04:05Z"))})
	}
	return out, nil
}

func (l longLists) PlanHistory(_ context.Context, limit int, _ []string) ([]api.PlanEntry, error) {
	return make([]api.PlanEntry, min(limit, l.length)), nil
}

func (l longLists) Scalings(string) ([]api.Scaling, error) { return make([]api.Scaling, l.length), nil }

func startWithLists(t *testing.T, length int) (*fixture, *client.Client) {
	t.Helper()
	f := start(t, func(o *admin.Options) {
		l, s := longLists{fakeCluster: &fakeCluster{}, length: length}, &o.Sources
		s.Profiles, s.Health, s.Matrix, s.Changes, s.Reports, s.PlanHistory, s.Autoscale = l, l, l, l, l, l, l
		o.Audit = auditLog(t)
	})
	c, err := client.New(client.Options{Servers: []string{"unix://" + f.socket}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return f, c
}

func TestListsAreComplete(t *testing.T) {
	const length = 10_001
	f, _ := startWithLists(t, length)
	for _, path := range []string{"/v1/profiles", "/v1/health", "/v1/health/matrix"} {
		for query, want := range map[string]int{"": length, "?limit=3": 3, "?limit=" + strconv.Itoa(length): length} {
			var list struct {
				Profiles, Targets []struct{}
				Total             int
			}
			resp, body := f.get(t, path+query)
			if err := json.Unmarshal(body, &list); err != nil || resp.StatusCode != http.StatusOK {
				t.Fatalf("%s%s: got status %d, %v", path, query, resp.StatusCode, err)
			}
			if got := len(list.Profiles) + len(list.Targets); got != want || list.Total != length {
				t.Errorf("%s%s: got %d of %d entries, want %d of %d", path, query, got, list.Total, want, length)
			}
		}
	}
}

func TestLogsSayThatThereIsMore(t *testing.T) {
	const length = 5
	f, c := startWithLists(t, length)
	for range length {
		f.events.Append(api.Event{})
		if _, err := c.CheckZone(t.Context()); err != nil { // adds an audit entry
			t.Fatal(err)
		}
	}
	for _, path := range []string{"changes", "drills", "plan/history", "scalings", "events", "audit"} {
		for limit, want := range map[int]bool{length - 1: true, length: false} {
			var page api.Page
			resp, body := f.getUnix(t, "/v1/"+path+"?limit="+strconv.Itoa(limit))
			if err := json.Unmarshal(body, &page); err != nil || resp.StatusCode != http.StatusOK || page.More != want {
				t.Errorf("%s with limit %d: got %s, %v, want more to be %t", path, limit, body, err, want)
			}
		}
	}
}
