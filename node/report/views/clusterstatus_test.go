package views

import (
	"errors"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/problems"
)

func TestLoadBalancerProblems(t *testing.T) {
	nodes := []members.Registration{
		{Name: "eu-1", State: intent.Active, LoadBalancer: "eu:7946"},
		{Name: "eu-2", State: intent.Active, LoadBalancer: "typo:7946"},
	}
	failed := map[string]error{"typo:7946": errors.New("no such host"), "unused:7946": errors.New("timeout")}
	var got []api.Problem
	loadBalancerProblems(nodes, func(balancer string) error { return failed[balancer] }, problems.Collect(&got))
	if want := "eu-2 through the load balancer typo:7946 (no such host)"; len(got) != 1 || !strings.Contains(got[0].Text, want) {
		t.Errorf("got %+v, want one problem with %q", got, want)
	}
	for own, want := range map[string]string{"eu:7946": "UDP packets", "typo:7946": `"typo:7946" here, "eu:7946" there`} {
		got = nil
		peerProblem(nodes[0], cluster.Member{State: cluster.Alive, UDP: "unreachable", LoadBalancer: "eu:7946"}, own, problems.Collect(&got))
		if len(got) != 1 || !strings.Contains(got[0].Text, want) {
			t.Errorf("behind %s: got %+v, want one problem with %q", own, got, want)
		}
	}
}
