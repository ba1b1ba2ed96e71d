package sources

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
	"meridian/node/declare/plans/merge"
)

func source(name, node string, objects ...string) *Source {
	return &Source{Name: name, Node: node, Objects: objects, Hash: name + node + fmt.Sprint(objects), Document: &merge.Document{}}
}

func TestWith(t *testing.T) {
	l := &List{}
	for _, s := range []*Source{
		source("service.yaml", "us-1"), source("service.yaml", "eu-1"), source("service.yaml", ""), source("service.yaml", ""),
		source("team.yaml", "", "profile/pay"), source("team.yaml", "", "api/shop", "profile/shop"),
		source("team.yaml", "", "profile/shop"), source("renamed.yaml", "", "api/pay", "profile/pay"),
	} {
		l = l.With(s)
	}
	var got []string
	for _, s := range l.Sources {
		got = append(got, s.Hash)
	}
	want := []string{
		"renamed.yaml[api/pay profile/pay]", "team.yaml[profile/shop]", "service.yaml[]", "service.yamleu-1[]", "service.yamlus-1[]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTeamsThatShareABackend(t *testing.T) {
	pay, shop := source("team.yaml", "", "backend/auth", "profile/pay"), source("team.yaml", "", "backend/auth", "profile/shop")
	if pay.Is(shop) {
		t.Error("got one source, want two")
	}
}

func TestSync(t *testing.T) {
	primary, follower, calls, seq := &Store{}, &Store{}, rpc.Mux{}, uint64(1)
	callSources.Handle(calls, primary.serve)
	follower.o = Options{
		Primary: func() (cluster.NodeID, uint64) { return "primary", seq },
		Send: func(ctx context.Context, _ cluster.NodeID, method string, body []byte) ([]byte, error) {
			return calls[method](ctx, "follower", body)
		},
	}
	primary.list.Store(&List{})
	follower.list.Store(&List{})
	for i := range 3 {
		s := source(fmt.Sprint(i), "")
		s.Seq, s.Document.JSON = 2, strings.Repeat(s.Name, maxReply)
		primary.Record(s)
	}
	if follower.Sync(t.Context()); len(follower.List().Sources) > 0 {
		t.Error("got sources that are ahead of the plan")
	}
	seq++
	if follower.Sync(t.Context()); !reflect.DeepEqual(follower.List(), primary.List()) {
		t.Errorf("got %d sources, want those of the primary", len(follower.List().Sources))
	}
}
