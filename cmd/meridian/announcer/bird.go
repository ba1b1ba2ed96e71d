package announcer

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs/nodefile"
)

const (
	birdTimeout = 2 * time.Second // for one reply
	maxSession  = 16 << 20        // bytes that are read in one session
)

// birdSession is a connection to BIRD's control socket.
type birdSession struct {
	conn  net.Conn
	lines *bufio.Scanner
}

func dialBIRD(ctx context.Context, socket string) (*birdSession, error) {
	conn, err := (&net.Dialer{Timeout: birdTimeout}).DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, err
	}
	s := &birdSession{conn, bufio.NewScanner(io.LimitReader(conn, maxSession))}
	if _, err := s.readReply(); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *birdSession) close() { _ = s.conn.Close() }

// readReply returns the lines of a reply without their codes. A line begins with four digits and a
// hyphen, with four digits and a space if it is the last one, or with a space if it repeats the code.
// Codes from 8000 on are errors.
func (s *birdSession) readReply() (text []string, err error) {
	const codeLength = 4
	if err := s.conn.SetReadDeadline(time.Now().Add(birdTimeout)); err != nil {
		return nil, err
	}
	for s.lines.Scan() {
		switch line := s.lines.Text(); {
		case len(line) <= codeLength || line[0] == ' ':
			text = append(text, line)
		case line[0] == '8' || line[0] == '9':
			return nil, fmt.Errorf("the command failed: %.200q", line)
		case line[codeLength] == ' ':
			return append(text, line[codeLength+1:]), nil
		default:
			text = append(text, line[codeLength+1:])
		}
	}
	if err := s.lines.Err(); err != nil {
		return nil, err
	}
	return nil, io.ErrUnexpectedEOF
}

func (s *birdSession) run(command string) (text []string, err error) {
	if _, err = io.WriteString(s.conn, command+"\n"); err == nil {
		text, err = s.readReply()
	}
	if err != nil {
		return nil, fmt.Errorf("running %q: %w", command, err)
	}
	return text, nil
}

const anyTable = ""

// parseProtocols finds Meridian's static protocols in the output of "show protocols all". A route needs a
// BGP session on its own table or, if that table has none, on any other.
func parseProtocols(lines []string) api.BGPSpeaker {
	out, established := api.BGPSpeaker{Routes: map[string]bool{}}, map[string]bool{}
	var routes []struct{ name, table string }
	var isBGP, up bool // of the protocol that the line belongs to
	for _, line := range lines {
		// A protocol begins with its name, type, table and state. Its details are indented.
		switch f := strings.Fields(line); {
		case len(f) >= 4 && !strings.HasPrefix(line, "  "):
			if isBGP, up = f[1] == "BGP", f[3] == "up"; isBGP {
				established[anyTable] = established[anyTable] || up
			} else if f[1] == "Static" && strings.HasPrefix(f[0], nodefile.BGPRoutePrefix) {
				out.Routes[f[0]] = up || f[3] == "start"
				routes = append(routes, struct{ name, table string }{f[0], f[2]})
			}
		case isBGP && len(f) == 2 && f[0] == "Table:":
			established[f[1]] = established[f[1]] || up
		}
	}
	for _, route := range routes {
		if lacksSession(established, route.table) {
			out.SessionDown = append(out.SessionDown, route.name)
		}
	}
	return out
}

func lacksSession(established map[string]bool, table string) bool {
	works, known := established[table]
	if !known {
		works, known = established[anyTable]
	}
	return known && !works
}
