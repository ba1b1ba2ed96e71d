package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"meridian/admin/api"
)

// laggingNode is a node whose copy of one entry may differ from the primary's. An empty ETag means
// that the entry does not exist.
type laggingNode struct {
	own, primary string
	primaryDown  bool
	catchesUp    bool // after it has asked the primary
	status       api.Status
}

func (n *laggingNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	fail := func(kind api.Kind) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(kind.Status())
		json.NewEncoder(w).Encode(api.Fault{Code: kind})
	}
	switch r.URL.Path {
	case "/v1/status":
		json.NewEncoder(w).Encode(n.status)
	case "/v1/plan/profiles/shop":
		if n.own == "" {
			fail(api.NotFound)
			return
		}
		w.Header().Set("ETag", n.own)
		fmt.Fprint(w, "{}")
	case "/v1/plan/edit":
		var e api.ResourceEdit
		json.NewDecoder(r.Body).Decode(&e)
		if n.catchesUp {
			n.own = n.primary
		}
		switch tag := e.Changes[0].IfMatch; {
		case r.URL.Query().Get("dryRun") != "true":
			fail(api.Internal)
		case n.primaryDown:
			fail(api.Unavailable)
		case n.primary == "" || tag != "*" && tag != n.primary:
			fail(api.Precondition)
		default:
			fmt.Fprint(w, "{}")
		}
	default:
		fmt.Fprint(w, "{}")
	}
}

func (n *laggingNode) connect(t *testing.T) *cluster {
	server := httptest.NewServer(n)
	t.Cleanup(server.Close)
	c, m := &cluster{}, providerModel{Servers: []string{server.URL}, Token: types.StringValue("test")}
	if err := m.configure(c); err != nil {
		t.Fatal(err)
	}
	if !n.catchesUp {
		c.retryTimeout = 0
	}
	return c
}

// A result without an error is either what the state has or what the primary has.
func TestOnlyThePrimaryChangesTheState(t *testing.T) {
	const state = "a"
	for _, own := range []string{"", state, "b"} {
		for _, primary := range []string{"", state, "b"} {
			for _, down := range []bool{false, true} {
				n := &laggingNode{own: own, primary: primary, primaryDown: down}
				got, err := n.connect(t).current(t.Context(), profileKind, "shop", state)
				usable := own == state || own == primary && !down
				if usable && (err != nil || got.ETag != own) || !usable && !isUnconfirmed(err) {
					t.Errorf("%+v: got %q, %v, want a usable result = %t", n, got.ETag, err, usable)
				}
			}
		}
	}
	n := &laggingNode{primary: "b", catchesUp: true}
	if got, err := n.connect(t).current(t.Context(), profileKind, "shop", state); err != nil || got.ETag != "b" {
		t.Errorf("from a node that catches up: got %q, %v, want b", got.ETag, err)
	}
}

func TestConfirmRecords(t *testing.T) {
	notReady := func(node string) []api.Problem {
		return []api.Problem{{Code: "node_not_ready", Subject: "node/" + node}}
	}
	for _, tc := range []struct {
		good, bad        int
		problems         []api.Problem
		missing, changed bool // whether that is confirmed
	}{
		{3, 0, nil, true, true},
		{2, 1, nil, false, true},
		{1, 1, nil, false, false},
		{3, 0, notReady("this"), false, false},
		{3, 0, notReady("other"), true, true},
	} {
		n := &laggingNode{status: api.Status{Node: "this", Nodes: api.Count{Good: tc.good, Bad: tc.bad}, Problems: tc.problems}}
		c := n.connect(t)
		missing, changed := c.confirmRecords(t.Context(), false), c.confirmRecords(t.Context(), true)
		if (missing == nil) != tc.missing || (changed == nil) != tc.changed {
			t.Errorf("%+v: got %v and %v", tc, missing, changed)
		}
	}
}
