// Package kube is a small client for the Kubernetes API.
//
// Config finds the API server and the credentials, in a pod's service account or in a
// kubeconfig file. Watch lists the objects that match a Query and then follows their
// changes. The object types declare only the fields that Meridian reads.
//
// The credentials are loaded by client-go. Its typed clients and informers are not used, because
// Meridian needs only three resources and they would make the program much larger.
package kube
