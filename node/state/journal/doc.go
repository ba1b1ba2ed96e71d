// Package journal records what happens on a node: a log of events, and for each probe
// target the timeline of its latest health change.
//
// Components add their own events. Events about overrides, health statuses and profile
// tiers are derived here, by comparing the state before and after each publish.
//
// The log is kept in memory, and says when this node learned of something. Events are also passed
// to the cluster's timeline, which says when it happened. So the state that a node finds when it
// starts is either left out of the timeline, or passed on with its identity and original time.
package journal
