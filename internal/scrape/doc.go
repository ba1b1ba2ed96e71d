// Package scrape collects the metrics of a component, so that each is declared in one place and all are
// registered together.
package scrape
