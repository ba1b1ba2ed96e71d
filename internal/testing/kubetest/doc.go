// Package kubetest provides a fake Kubernetes API server that supports list and watch.
package kubetest
