// Package preview forecasts how a change would move clients between endpoints, without
// making the change.
//
//	recent clients of all name servers ──────┐
//	plan and overrides after the change ─────┴► routing/forecast ─► admin API
//
// The snapshot after the change is computed in the same way as for a dry run.
package preview
