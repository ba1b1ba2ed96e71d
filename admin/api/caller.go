package api

import (
	"net/netip"
	"strings"
)

// SudoUserHeader names the user who ran sudo. It applies only on the Unix socket.
const SudoUserHeader = "Meridian-Sudo-User"

// DescribeCaller returns the name of a caller for use in a sentence. Callers on the Unix
// socket are recorded by name or user ID, as in "socket:0", and unauthenticated ones as "loopback".
func DescribeCaller(name string) string {
	switch uid, local := strings.CutPrefix(name, "socket:"); {
	case name == "loopback":
		return "a local user"
	case !local:
		return name
	case uid == "0":
		return "local user root"
	default:
		return "local user " + uid
	}
}

// IsLoopback reports whether a host, without brackets or a port, is localhost or a loopback address.
func IsLoopback(host string) bool {
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.Unmap().IsLoopback()
}
