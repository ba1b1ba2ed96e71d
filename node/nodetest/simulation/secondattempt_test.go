package simulation

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
)

// hangs is the status of a badRelease that does not respond.
const hangs = 0

// badRelease describes a fault of the applications in two regions, and what clients may notice of it.
type badRelease struct {
	members       int
	api, profile  string // more keys
	status        func(region, member int, post bool) int
	reads, writes int // failures allowed
	unrepeated    bool
	staysHome     bool
	policy        string
	network       world.Network
}

const releaseRate, releaseSeconds = 20, 5

func TestSecondAttempts(t *testing.T) {
	longtest.Mark(t)
	const all = releaseRate * releaseSeconds
	const retry = `<policies><backend><retry condition="@(context.Response.StatusCode == 503)" ` +
		`count="1" interval="1" first-fast-retry="true"><forward-request buffer-request-body="true"/></retry>` +
		`</backend></policies>`
	fails := func(status int, where func(region, member int, post bool) bool) func(int, int, bool) int {
		return func(region, member int, post bool) int {
			if where(region, member, post) {
				return status
			}
			return http.StatusOK
		}
	}
	atHome := func(region, _ int, _ bool) bool { return region == 0 }
	first := func(region, member int, _ bool) bool { return region == 0 && member == 0 }
	split := func(region, _ int, post bool) bool { return post == (region == 1) }
	for name, tt := range map[string]badRelease{
		"errors":            {members: 2, status: fails(503, atHome), reads: 2, writes: 2},
		"errors with IPv6":  {network: world.IPv6Only, members: 2, status: fails(503, atHome), reads: 2, writes: 2},
		"hang":              {status: fails(hangs, atHome), reads: 2, writes: 10},
		"one member":        {members: 2, status: fails(500, first), reads: 2, writes: 1},
		"one member hangs":  {members: 2, status: fails(hangs, first), reads: 2, writes: 6},
		"read-only replica": {status: fails(500, split), reads: all, writes: 5},
		"opted out":         {api: "secondAttempt: false", status: fails(503, atHome), reads: all, writes: all, unrepeated: true},
		"not found":         {status: fails(404, atHome), reads: all, writes: all, unrepeated: true},
		"only observed": {
			profile: "steering: observe", status: fails(503, atHome), reads: all, writes: all, unrepeated: true, staysHome: true,
		},
		"retries everywhere": {
			policy: retry, profile: "steering: observe", status: func(int, int, bool) int { return 503 }, reads: all, writes: all,
		},
		"retry policy": {policy: retry, profile: "steering: observe", status: fails(503, atHome)},
	} {
		t.Run(name, func(t *testing.T) {
			dir := memoryDir(t)
			clocktest.Bubble(t, func(t *testing.T) { tt.run(t, dir) })
		})
	}
}

func (b *badRelease) run(t *testing.T, dir string) {
	w := gatewayWorld(2, cmp.Or(b.network, world.Hairpin))
	w.Method = world.Performance
	c := newWorldCluster(t, w, dir, worldService{members: b.members})
	defer c.stop()
	if b.policy != "" {
		c.check(os.WriteFile(filepath.Join(dir, "policy.xml"), []byte(b.policy), 0o600))
		b.api = "policies: {file: policy.xml}"
	}
	if b.api != "" {
		c.editDocument("backend: nearest}", "backend: nearest, "+b.api+"}")
	}
	if b.profile != "" {
		c.setProfileKey(b.profile)
	}
	var seen sync.Map
	release := time.Now().Add(worldSettling + releaseSeconds*time.Second)
	for region := range w.Regions {
		for member := range max(b.members, 1) {
			l, err := c.net.host(c.net.sites[region].backend).Listen(fmt.Sprint(":", worldAppPort+member))
			c.check(err)
			c.tasks.Go(func() { _ = http.Serve(l, b.app(t, region, member, release, &seen)) })
		}
		c.start(region)
	}
	time.Sleep(worldSettling)
	var clients sync.WaitGroup
	const total = 2 * releaseRate * releaseSeconds
	failed := map[bool]chan error{false: make(chan error, total), true: make(chan error, total)}
	for i := range total {
		clients.Go(func() {
			post := i%5 == 0
			if err := c.sendToGateway(c.net.sites[0], fmt.Sprint("/orders/", i), post, 3*time.Second); err != nil {
				failed[post] <- err
			}
		})
		time.Sleep(time.Second / releaseRate)
	}
	if clients.Wait(); len(failed[false]) > b.reads || len(failed[true]) > b.writes {
		t.Errorf("%d reads and %d writes failed, want at most %d and %d",
			len(failed[false]), len(failed[true]), b.reads, b.writes)
	}
}

func (b *badRelease) app(t *testing.T, region, member int, release time.Time, seen *sync.Map) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.HasPrefix(r.URL.Path, "/status") || time.Now().Before(release) {
			return
		}
		post := r.Method == http.MethodPost
		_, again := seen.Swap(r.URL.Path, true)
		if _, third := seen.Swap(fmt.Sprint(r.URL.Path, again), true); third {
			t.Errorf("%s %s was sent three times", r.Method, r.URL)
		}
		if again && b.policy == "" && (post || b.unrepeated) || region != 0 && b.staysHome || post != (len(body) > 0) {
			t.Errorf("region %d got %s %s with the body %q (repeated: %t)", region, r.Method, r.URL, body, again)
		}
		if status := b.status(region, member, post); status == hangs {
			<-r.Context().Done()
		} else {
			w.WriteHeader(status)
		}
	}
}
