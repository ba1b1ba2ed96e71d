//go:build linux

package worlds

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/world"
)

func (r *region) admin(t *testing.T) *client.Client {
	admin, err := client.New(client.Options{Servers: []string{hosttest.AdminSocket(r.node)}})
	if err != nil {
		t.Fatal(err)
	}
	return admin
}

// status returns the status of the region's node, or nil if it gives none.
func (r *region) status(t *testing.T) *api.Status {
	if r.node == nil {
		return nil
	}
	status, err := r.admin(t).Status(t.Context())
	if err != nil {
		return nil
	}
	return &status
}

// stateOf returns the state of the service in a location, such as up or down.
func stateOf(s *api.Status, location string) string {
	if s == nil || len(s.Services) == 0 {
		return ""
	}
	return s.Services[0].Locations[location]
}

// isConnected reports whether every node has a plan, and is in contact with all others.
func (c *cluster) isConnected(t *testing.T) bool {
	return !slices.ContainsFunc(c.regions, func(r *region) bool {
		s := r.status(t)
		return s == nil || !s.Serving || s.Nodes.Good != c.Regions
	})
}

// statuses returns the status of every node that gives one.
func (c *cluster) statuses(t *testing.T) (all []world.Status) {
	for i, r := range c.regions {
		full := r.status(t)
		if full == nil {
			continue
		}
		status := world.Status{Region: i}
		data, err := json.Marshal(full)
		if err == nil {
			err = json.Unmarshal(data, &status)
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, status)
	}
	return all
}

// try runs a suggested command, records the clients, and undoes the command. A node may refuse
// its own suggestion, and the clients are recorded in that case too.
func (c *cluster) try(t *testing.T, command world.Command) world.Trial {
	r := c.regions[command.Region]
	output, err := r.run(t, command.Args)
	t.Logf("node %d: meridian %s (error %v): %s", command.Region, strings.Join(command.Args, " "), err, output)
	traffic := c.newTraffic()
	traffic.sendDensely(t.Context())
	trial := world.Trial{Command: command, Samples: traffic.results()}
	if undo := inverse(command.Args); undo != nil {
		if output, undoErr := r.run(t, undo); undoErr != nil && err == nil {
			t.Logf("node %d: meridian %s (error %v): %s", command.Region, strings.Join(undo, " "), undoErr, output)
		}
	}
	return trial
}

// inverse returns the command that undoes another, or nil if that one leaves no override.
func inverse(args []string) []string {
	switch args[0] + " " + args[1] {
	case "location disable":
		return []string{"location", "enable", args[2], "--bypass", "degraded"}
	case "health force":
		return []string{"health", "force", args[2], "auto"}
	}
	return nil
}

// run runs a meridian command on the region's node.
func (r *region) run(t *testing.T, args []string) (output string, err error) {
	command := append([]string{"meridian", "--server", hosttest.AdminSocket(r.node)}, args...)
	if args[1] != "release" { // which takes no reason
		command = append(command, "--reason", "trying a suggested command")
	}
	output, err = hosttest.Attempt(t, r.machine.Command(command...)...)
	return strings.TrimSpace(output), err
}

// describeStatuses formats statuses for the message of a failed test.
func describeStatuses(statuses []world.Status) string {
	var text strings.Builder
	for _, s := range statuses {
		fmt.Fprintf(&text, "node %d: ok %t, states %v\n", s.Region, s.OK, s.Services)
		for _, p := range s.Problems {
			fmt.Fprintf(&text, "  %s %s %s: %s\n", p.Severity, p.Code, p.Subject, p.Text)
		}
	}
	return text.String()
}
