package udp

import "testing"

// TestChosenPortIsUnused: a socket opened on port 0 never joins another socket's
// port, and further sockets can still join its own.
func TestChosenPortIsUnused(t *testing.T) {
	open := func(addr string) string {
		t.Helper()
		s, err := Open(options(addr))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return s.Addr().String()
	}
	used := map[string]bool{}
	for range 700 { // about nine would collide by chance
		addr := open("127.0.0.1:0")
		if used[addr] {
			t.Fatalf("got %s twice", addr)
		}
		used[addr] = true
	}
	open(open("127.0.0.1:0"))
}
