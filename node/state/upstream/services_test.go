package upstream

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"meridian/gateway/backend"
	"meridian/internal/kube"
	"meridian/internal/testing/kubetest"
)

func newServices(t *testing.T, kubeconfig string) *Services {
	s := NewServices(ServicesOptions{Kubernetes: kube.Config{Kubeconfig: kubeconfig}, Logger: slog.New(slog.DiscardHandler), Renew: func() {}})
	t.Cleanup(func() { s.Shutdown(t.Context()) })
	return s
}

func TestUnusableService(t *testing.T) {
	forbidden, external := kubetest.New(t), kubetest.New(t)
	forbidden.Fail(http.StatusForbidden)
	external.Put("services", "shop", "web", `{"spec":{"type":"ExternalName"}}`)
	web := backend.Service{Namespace: "shop", Name: "web"}
	for want, kubeconfig := range map[string]string{
		"does not run in Kubernetes":      "",
		"create a Role in namespace shop": forbidden.Kubeconfig,
		"has type ExternalName":           external.Kubeconfig,
		"Service shop/web does not exist": kubetest.New(t).Kubeconfig,
	} {
		s := newServices(t, kubeconfig)
		s.Follow([]backend.Backend{{Service: web}})
		s.Wait(t.Context(), web)
		if got := fmt.Sprint(s.Pods(web).Err); !strings.Contains(got, want) || s.Starting() {
			t.Errorf("got %q and starting=%t, want %q and false", got, s.Starting(), want)
		}
	}
}

func TestOnlyTheFirstPlanDelaysReadiness(t *testing.T) {
	k := kubetest.New(t)
	k.Fail(kubetest.NoResponse)
	web := backend.Service{Name: "web"}
	first, later := newServices(t, k.Kubeconfig), newServices(t, k.Kubeconfig)
	later.Follow(nil)
	later.Follow([]backend.Backend{{Service: web}})
	first.Follow([]backend.Backend{{Service: web}})
	if !first.Starting() || later.Starting() {
		t.Errorf("got starting=%t for a first plan and %t for a later one, want true and false", first.Starting(), later.Starting())
	}
	k.Fail(0)
	if first.Wait(t.Context(), web); first.Starting() {
		t.Error("still starting after the first list")
	}
}
