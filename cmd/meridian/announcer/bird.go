package announcer

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"meridian/configs"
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

// routes returns Meridian's static protocols, and whether each is enabled.
func (s *birdSession) routes() (map[string]bool, error) {
	lines, err := s.run("show protocols")
	enabled := map[string]bool{}
	for _, line := range lines {
		// The columns begin with the name, the type, the table and the state.
		if f := strings.Fields(line); len(f) >= 4 && f[1] == "Static" && strings.HasPrefix(f[0], configs.BGPRoutePrefix) {
			enabled[f[0]] = f[3] == "up" || f[3] == "start"
		}
	}
	return enabled, err
}
