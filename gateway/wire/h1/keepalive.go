package h1

import (
	"strconv"
	"strings"
	"time"
)

// keepAliveMargin is how long before the backend's announced idle timeout a connection is
// closed, so that no request is sent while the backend is closing it. For short timeouts
// the margin is half of the timeout.
const keepAliveMargin = time.Second

// reuseLimits holds the limits of one connection, which the backend can lower with a
// header such as "Keep-Alive: timeout=5, max=100" (RFC 2068 §19.7.1.1).
type reuseLimits struct {
	idleTimeout  time.Duration // 0 means no limit
	limited      bool          // the backend has announced a maximum number of requests
	requestsLeft uint64        // valid if limited
}

// update counts a response with the given Keep-Alive header values, and reports whether
// the connection may be used again. It ignores parameters that it cannot parse.
func (l *reuseLimits) update(values []string) bool {
	if l.limited {
		l.requestsLeft--
	}
	for _, list := range values {
		for param := range strings.FieldsFuncSeq(list, func(c rune) bool { return c == ',' || c == ';' }) {
			if !l.apply(param) {
				return false
			}
		}
	}
	return !l.limited || l.requestsLeft > 0
}

// apply applies one parameter. It returns false if the parameter forbids any reuse.
func (l *reuseLimits) apply(param string) bool {
	name, value, _ := strings.Cut(param, "=")
	n, err := strconv.ParseUint(strings.Trim(value, " \t\""), 10, 31)
	if err != nil {
		return true
	}
	switch name = trim(name); {
	case strings.EqualFold(name, "timeout"):
		timeout := time.Duration(n) * time.Second
		timeout -= min(keepAliveMargin, timeout/2)
		if l.idleTimeout == 0 || timeout < l.idleTimeout {
			l.idleTimeout = timeout
		}
		return n > 0
	case strings.EqualFold(name, "max"):
		// Some servers count down the remaining requests, and others repeat their total.
		// Counting the current request is safe for both.
		if left := max(n, 1) - 1; !l.limited || left < l.requestsLeft {
			l.limited, l.requestsLeft = true, left
		}
	}
	return true
}
