// Package daemon reloads and stops a running node on signals, and reports its state to systemd.
package daemon
