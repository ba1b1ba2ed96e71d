package fdlimit

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// useAllFiles opens files until there are no descriptors left.
func useAllFiles(t *testing.T) {
	for {
		f, err := os.Open(os.DevNull)
		if err != nil {
			return
		}
		t.Cleanup(func() { _ = f.Close() })
	}
}

func TestReserveAcceptsWithoutFreeDescriptors(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	check(t, err)
	defer l.Close()
	reserve := NewReserve(1)
	defer reserve.Close()
	var clients [3]int
	for i := range clients {
		clients[i], err = unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
		check(t, err)
		defer unix.Close(clients[i])
	}
	if Exhausted() {
		t.Error("got Exhausted before the limit was lowered")
	}
	var limit unix.Rlimit
	check(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	check(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 64, Max: limit.Max}))
	defer func() { check(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)) }()

	for i, client := range clients {
		useAllFiles(t)
		if !Exhausted() {
			t.Fatal("got free descriptors, want none")
		}
		if awaitClient(l, 0) {
			t.Fatalf("client %d was seen before it connected", i)
		}
		check(t, unix.Connect(client, &unix.SockaddrUnix{Name: path}))
		conn, err := reserve.Accept(l)
		check(t, err)
		check(t, conn.Close())
		reserve.Refill()
	}
}
