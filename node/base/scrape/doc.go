// Package scrape exports metrics that are computed each time they are read.
package scrape
