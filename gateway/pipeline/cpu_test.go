package pipeline

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"meridian/internal/testing/clocktest"
)

// cpuStage has one API at /a, which responds after running the given elements.
func cpuStage(t *testing.T, elements string) *stage {
	s := newStage(t)
	s.cpu = newCPUScheduler(1)
	s.config.APIs = []API{{Name: "a", Path: "/a", Program: program(t, "<inbound>"+elements+"<return-response/></inbound>")}}
	s.apply()
	return s
}

func TestOnlyHeavyPoliciesWaitForTheCPU(t *testing.T) {
	const body = "context.Request.Body.As<string>(true)"
	set := func(value string) string { return `<set-variable name="v" value='` + value + `'/>` }
	small, large := strings.Repeat("a", 4000), "["+strings.Repeat("1,", 200_000)+"1]"
	for name, tt := range map[string]struct {
		elements, body string
		heavy          bool
	}{
		"header":           {set(`@(context.Request.Headers.GetValueOrDefault("A", ""))`), "", false},
		"simple pattern":   {set(`@(Regex.IsMatch(` + body + `, "^a+b"))`), small, false},
		"small JSON":       {set(`@(context.Request.Body.As<JArray>().Count)`), "[1,2]", false},
		"small template":   {`<set-body template="liquid">{{ body | Size }}</set-body>`, small, false},
		"slow pattern":     {set(`@(Regex.IsMatch(` + body + `, "a{500}b"))`), small, true},
		"loop":             {set(`@{var n = 0; while (n != 5000) { n++; } return n;}`), "", true},
		"many short loops": {strings.Repeat(set(`@{var n = 0; while (n != 20) { n++; } return n;}`), 100), "", true},
		"large JSON":       {set(`@(context.Request.Body.As<JArray>().Count)`), large, true},
		"template loop":    {`<set-body template="liquid">{% for i in (1..5000) %}{% endfor %}</set-body>`, "", true},
		"template pattern": {`<set-body template="liquid">{{ body | Replace: "a{500}b", "" }}</set-body>`, small, true},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				s := cpuStage(t, tt.elements)
				s.cpu.acquire("a", 0, nil)
				got := s.ask(http.MethodPost, "/a", tt.body)
				refused := got.status == http.StatusServiceUnavailable && got.header.Get(headerReason) == "policy_cpu"
				if refused != tt.heavy || slices.Contains(s.OverloadedAPIs(), "a") != tt.heavy {
					t.Errorf("without a turn: got %d %v, overloaded %v; want refused=%t", got.status, got.header, s.OverloadedAPIs(), tt.heavy)
				}
				s.cpu.release("a", 0)
				time.Sleep(overloadMemory + time.Second)
				if got := s.ask(http.MethodPost, "/a", tt.body); got.status != http.StatusOK {
					t.Errorf("with a turn: got %d %s, want 200", got.status, got.body)
				}
				if len(s.cpu.queues) > 0 || len(s.OverloadedAPIs()) > 0 {
					t.Errorf("afterwards: got queues %v and overloaded %v, want none", s.cpu.queues, s.OverloadedAPIs())
				}
			})
		})
	}
}

func TestSlowClientHasNoTurn(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		s := cpuStage(t, `<set-variable name="v" value='@{var n = 0; while (n != 5000) { n++; } return context.Request.Body.As<string>();}'/>`)
		body, client := io.Pipe()
		defer client.Close()
		go func() {
			if resp, err := s.RoundTrip(httptest.NewRequest(http.MethodPost, "/a", body)); err == nil {
				_ = resp.Body.Close()
			}
		}()
		_, _ = client.Write([]byte("a")) // returns when the expression reads it
		synctest.Wait()
		if !s.cpu.acquire("a", time.Second, nil) {
			t.Fatal("a request that waits for its body has kept its turn")
		}
		s.cpu.release("a", 0)
	})
}

func TestSlowAPIsDoNotStarveAnother(t *testing.T) {
	for _, slow := range [][]string{{"a"}, {"a", "b", "c"}} {
		clocktest.Bubble(t, func(t *testing.T) {
			s, served := newCPUScheduler(1), make(chan bool)
			request := func(api string, takes time.Duration) bool {
				if !s.acquire(api, maxCPUWait, nil) {
					return false
				}
				time.Sleep(takes)
				s.release(api, takes)
				return true
			}
			const rounds = 400
			for range rounds {
				for _, api := range slow {
					go request(api, 500*time.Millisecond)
				}
				go func() { served <- request("quick", 5*time.Millisecond) }()
				time.Sleep(50 * time.Millisecond)
			}
			for range rounds {
				if !<-served {
					t.Errorf("beside %v, a request of the quick API was refused", slow)
				}
			}
			time.Sleep(2 * maxCPUWait)
			s.mu.Lock()
			defer s.mu.Unlock()
			if _, late := s.overloaded["quick"]; late || len(s.overloaded) != len(slow) || s.running != 0 {
				t.Errorf("got overloaded %v and %d turns in use, want %v and none", s.overloaded, s.running, slow)
			}
		})
	}
}
