// Package crashloop keeps a plan from killing a node again and again. It records on disk which plan is
// being compiled or applied, so that the next process can refuse one on which the node has died twice.
package crashloop
