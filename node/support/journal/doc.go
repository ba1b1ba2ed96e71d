// Package journal records what happens on a node: a log of events, and for each probe
// target the timeline of its latest health change.
//
// Components add their own events. Events about overrides, health statuses and profile
// tiers are derived here, by comparing the state before and after each publish.
//
//	publish (before, after) ─► changed orders, verdicts, tiers ─► events, incidents
package journal
