// Package playbookrunner runs playbooks, as a drill or in a real loss. Package playbook defines them.
//
// The log of a run is replicated (store.go). An operator's command adds an entry, which makes the node that
// received it execute the following steps (commands.go, execute.go). Each step uses what an operator would use:
// an override (steps.go), a switchover or a webhook call. All can be repeated, so a run continues by repeating the
// step at which it stopped.
//
// Every node watches the drills for failing signals and services (guard.go). Reports read the cluster's history,
// and their figures are added to the run once it has ended (report.go).
//
// The admin API treats a run as a drill, so Runner passes the calls about other drills on to package drillrunner.
package playbookrunner
