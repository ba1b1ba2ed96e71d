// Package kube is a small client for the Kubernetes API.
//
// Config finds the API server and the credentials, in a pod's service account or in a
// kubeconfig file. Watch lists the objects that match a Query and then follows their
// changes. The object types declare only the fields that Meridian reads.
//
// Meridian needs only three resources, so it does not use client-go, which would add
// dozens of modules to the program.
package kube
