// Package servercert selects the certificates that a gateway presents. It loads the configured files
// and reloads them when they change. For other names it uses the certificates issued for the service.
package servercert
