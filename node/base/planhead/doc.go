// Package planhead defines the replicated record that announces the newest plan and its
// primary. Package plans writes it, and fetches the plan that it names.
package planhead
