// Package backoff computes and waits for the delays between the attempts of a retry or polling loop.
package backoff
