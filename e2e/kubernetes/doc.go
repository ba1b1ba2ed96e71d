// Package kubernetes tests the Helm chart, the scaling driver and the provider for ExternalDNS
// against a real control plane: etcd, kube-apiserver, kube-controller-manager and kube-scheduler.
// Run it as root with `make e2e-kubernetes`.
//
// The tests need no container runtime. They provide stand-ins for the kubelet, the cluster
// DNS and the cloud's load balancers, which act only on the objects in the API server.
// Each pod is a real process with its own network namespace and root file system.
// Resource limits, seccomp profiles and per-pod PID namespaces are not applied.
// The values for AWS, Azure, Google Cloud and MetalLB, IPv6 pods, separate UDP Services and the
// ServiceMonitor are never installed here. The chart's other tests only render them.
//
// A region is one Kubernetes namespace, one Node and one pod network behind NAT:
//
//	                clients, control plane (192.0.2.1)
//	                  |                         |
//	load balancers    198.51.100.0/24           203.0.113.0/24
//	pods              10.244.0.0/24             10.244.0.0/24
//
// The test process itself runs in new network, mount and PID namespaces, so it cannot
// reach the host's network, and leaves no process behind.
package kubernetes
