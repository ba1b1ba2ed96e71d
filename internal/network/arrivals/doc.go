// Package arrivals records when traffic from other machines last arrived. That shows whether this
// machine can be reached from the internet, which its own probes cannot tell.
package arrivals
