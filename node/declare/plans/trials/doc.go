// Package trials keeps a plan from killing a node again and again. It notes on disk which plan is
// being compiled or applied, so that the next process can refuse one on which it has died twice.
package trials
