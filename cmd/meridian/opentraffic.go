package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"meridian/admin/api"
)

// writeOpenTraffic lists the connections that stopping a location would cut off.
func writeOpenTraffic(w io.Writer, a *api.Arrivals) {
	if a.Open != nil {
		fmt.Fprintf(w, "open at its gateways: %s\n", a.Open)
	}
	if missing := slices.Concat(a.Unknown, a.Outdated); len(missing) > 0 {
		printLine(w, "not counted: %s", strings.Join(missing, ", "))
	}
	if len(a.Backends) == 0 {
		return
	}
	tableOf(w, []any{"BACKEND", "USED BY", "LOCATION", "OPEN", "LAST USED"}, a.Backends, func(b *api.BackendTraffic) []any {
		return []any{b.Backend, b.Node, locationLabel(b.Location), b.Open.String(), formatTime(b.LastUsed)}
	})
}
