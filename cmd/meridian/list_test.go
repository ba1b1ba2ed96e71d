package main

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"meridian/admin/api"
)

// A node may limit a list by default. The command then asks for the rest, and fails if it does not get it.
func TestListsAreCompleteOrFail(t *testing.T) {
	const total = 2500
	for _, maxLimit := range []int{total, total - 1} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
			entries := make([]map[string]string, min(cmp.Or(limit, 1000), maxLimit))
			for i := range entries {
				entries[i] = map[string]string{"name": "entry", "id": "entry"}
			}
			_ = json.NewEncoder(w).Encode(map[string]any{"profiles": entries, "targets": entries, "total": total})
		}))
		defer node.Close()
		for _, line := range []string{"service list", "profile list", "health", "health --matrix"} {
			code, out, errs := lineOf(append(strings.Fields(line), "--server", node.URL, "-o", "json")...)
			listed := strings.Count(out, `"entry"`)
			complete := code == exitOK && listed == total
			refused := code != exitOK && listed == 0 && strings.Contains(errs, "only 2499 of 2500 entries")
			if maxLimit == total && !complete || maxLimit < total && !refused {
				t.Errorf("%s, limited to %d: got exit code %d, %d entries and %q", line, maxLimit, code, listed, errs)
			}
		}
	}
}

func TestLogsSayThatThereIsMore(t *testing.T) {
	for line, path := range map[string]string{
		"change list": "changes", "drill list": "drills", "plan history": "plan/history",
		"autoscale history": "scalings", "audit list": "audit",
	} {
		for _, more := range []bool{false, true} {
			node := fakeNode(t, map[string]any{"GET /v1/" + path: api.Page{More: more}})
			for _, format := range []string{"table", "tsv", "json"} {
				code, _, errs := lineOf(append(strings.Fields(line), "--server", node, "-o", format)...)
				if code != exitOK || strings.Contains(errs, "there are more entries") != more {
					t.Errorf("%s -o %s with more=%t: got exit code %d and %q", line, format, more, code, errs)
				}
			}
		}
	}
}
