package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
)

func newListener(a *globalFlags) *cobra.Command {
	return group("listener",
		subcommand("list", runQuery(a, noArgument((*client.Client).Listeners), writeListeners)),
		subcommand("show NAME", runQuery(a, firstArgument((*client.Client).Listener), writeListener)),
	)
}

func writeListeners(w io.Writer, all *api.Listeners) {
	if len(all.Listeners) == 0 {
		fmt.Fprintln(w, "the plan has no listeners")
		return
	}
	var lines [][]any
	for i := range all.Listeners {
		l := &all.Listeners[i]
		port := fmt.Sprintf("%s %d", l.Protocol, l.Port)
		for j := range l.Nodes {
			n := &l.Nodes[j]
			lines = append(lines, []any{
				l.Name, port, listenerTarget(l), locationLabel(n.Location), n.Node, bindStatus(n), n.Open, finishedConnections(n), n.Outcomes["refused"],
			})
		}
		if len(l.Nodes) == 0 {
			lines = append(lines, []any{l.Name, port, listenerTarget(l), "-", "-", "-", "-", "-", "-"})
		}
	}
	output.Rows(w, []any{"LISTENER", "PORT", "BACKEND", "LOCATION", "NODE", "STATE", "OPEN", "ENDED", "REFUSED"}, lines)
	writeSilentGateways(w, all.Listeners[0].Silent)
}

// listenerTarget returns the listener's backend, or its number of routes.
func listenerTarget(l *api.Listener) string {
	if len(l.Routes) == 0 {
		return l.Backend
	}
	return api.Counted(len(l.Routes), "route")
}

// bindStatus reports whether a gateway has bound all addresses of a listener.
func bindStatus(n *api.ListenerState) string {
	for i := range n.Addresses {
		if !n.Addresses[i].Bound {
			return "not bound: " + n.Addresses[i].Problem
		}
	}
	return "bound"
}

// finishedConnections counts the connections that were served and have closed.
func finishedConnections(n *api.ListenerState) uint64 {
	return n.Outcomes["here"] + n.Outcomes["relayed"] + n.Outcomes["relayed_in"]
}

func writeListener(w io.Writer, l *api.Listener) {
	output.Line(w, "%s: %s port %d, TLS: %s", l.Name, l.Protocol, l.Port, cmp.Or(l.TLS, "not handled"))
	if len(l.ALPN) > 0 {
		output.Line(w, "ALPN: %s", strings.Join(l.ALPN, ", "))
	}
	for i := range l.Routes {
		output.Line(w, "%s: %s", strings.Join(l.Routes[i].ServerNames, ", "), l.Routes[i].Backend)
	}
	output.Line(w, "default backend: %s", cmp.Or(l.Backend, "none (clients without a route are refused)"))
	output.Line(w, "idle timeout %v, drain timeout %v after the location is disabled", seconds(l.IdleSeconds), seconds(l.DrainSeconds))
	for i := range l.Nodes {
		n := &l.Nodes[i]
		fmt.Fprintf(w, "\nat %s in %s: %d open, %d bytes received, %d sent\n", n.Node, locationLabel(n.Location), n.Open, n.Received, n.Sent)
		output.Table(w, []any{"ADDRESS", "STATE", "SINCE"}, n.Addresses, func(d *api.ListenerAddress) []any {
			state := "bound"
			if !d.Bound {
				state = "not bound: " + d.Problem
			}
			return []any{d.Address, state, formatTime(d.Since)}
		})
		writeCounters(w, "ended", n.Outcomes)
		writeCounters(w, "refused or cut off", n.Reasons)
	}
	writeSilentGateways(w, l.Silent)
}

// writeCounters writes named counters on one line, or nothing if there are none.
func writeCounters(w io.Writer, title string, counts map[string]uint64) {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		words = append(words, fmt.Sprintf("%s %d", name, counts[name]))
	}
	if len(words) > 0 {
		output.Line(w, "%s: %s", title, strings.Join(words, ", "))
	}
}
