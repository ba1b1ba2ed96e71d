package upstream

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"meridian/gateway/backend"
	"meridian/internal/kube"
)

// ErrNoReadyPods is wrapped by Pods.Err if the Service and its port exist, but no pod is ready.
var ErrNoReadyPods = errors.New("has no ready pods")

// selectPods returns the pods that receive the traffic for a Service port. As in
// kube-proxy, these are the ready pods or, if there are none, the terminating pods that
// still serve. Only one IP family is used, so that a dual-stack pod is not counted twice.
// That is the Service's primary family, unless only the other one has such pods.
//
// A pod that is left out finishes its open requests, and its TCP connections and WebSockets follow
// Backend.CloseAfter. Kubernetes stops a pod at the same time as it updates the EndpointSlices, so a
// rollout without errors needs pods that sleep in preStop and finish their requests on SIGTERM.
func selectPods(want backend.Service, service *kube.Service, all []kube.EndpointSlice) *backend.Pods {
	port, err := findPort(want, service)
	if err != nil {
		return &backend.Pods{Err: err}
	}
	families := slices.Concat(service.Spec.IPFamilies, []string{"IPv4", "IPv6"})
	for _, eligible := range []func(*kube.Endpoint) bool{isReady, isDraining} {
		for _, family := range families {
			if names := podsOf(all, family, port, eligible); len(names) > 0 {
				return &backend.Pods{Addrs: slices.SortedFunc(maps.Keys(names), netip.AddrPort.Compare), Names: names, Err: err}
			}
		}
		err = fmt.Errorf("%s %w", keyOf(want), ErrNoReadyPods)
	}
	return &backend.Pods{Err: err}
}

func isReady(e *kube.Endpoint) bool { return e.Conditions.Ready == nil || *e.Conditions.Ready }

func isDraining(e *kube.Endpoint) bool {
	return e.Conditions.Terminating && (e.Conditions.Serving == nil || *e.Conditions.Serving)
}

// findPort returns the name of the wanted Service port, which identifies it in
// EndpointSlices. The name may be empty if the Service has only one port.
func findPort(want backend.Service, service *kube.Service) (string, error) {
	if service.Spec.Type == "ExternalName" {
		return "", fmt.Errorf("%s has type ExternalName and therefore no pods; remove resolve: kubernetes from the backend", keyOf(want))
	}
	var known []string
	for _, p := range service.Spec.Ports {
		matches := p.Port == want.Port
		if want.PortName != "" {
			matches = p.Name == want.PortName
		}
		protocol := cmp.Or(p.Protocol, "TCP")
		if matches && protocol == want.Protocol {
			return p.Name, nil
		}
		known = append(known, strings.TrimSpace(fmt.Sprintf("%s %d/%s", p.Name, p.Port, protocol)))
	}
	return "", fmt.Errorf("%s has no %s port %s (its ports: %s)",
		keyOf(want), want.Protocol, cmp.Or(want.PortName, strconv.Itoa(int(want.Port))), cmp.Or(strings.Join(known, ", "), "none"))
}

// podsOf returns the names of the eligible pods of one IP family, by address. A pod may
// appear in several slices, and each slice has its own number for the port.
func podsOf(all []kube.EndpointSlice, family, portName string, eligible func(*kube.Endpoint) bool) map[netip.AddrPort]string {
	out := map[netip.AddrPort]string{}
	for i := range all {
		port := slicePort(&all[i], portName)
		if all[i].AddressType != family || port == 0 {
			continue
		}
		for _, e := range all[i].Endpoints {
			if len(e.Addresses) == 0 || !eligible(&e) {
				continue
			}
			if a, err := netip.ParseAddr(e.Addresses[0]); err == nil {
				out[netip.AddrPortFrom(a.Unmap(), port)] = e.TargetRef.Name
			}
		}
	}
	return out
}

// slicePort returns the number of a named port in a slice, or 0 if it has no valid one.
func slicePort(s *kube.EndpointSlice, name string) uint16 {
	for _, p := range s.Ports {
		if p.Name == name && p.Port > 0 && p.Port <= math.MaxUint16 {
			return uint16(p.Port)
		}
	}
	return 0
}
