//go:build linux

package rig

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// countTime is the length of a pass in which events are counted.
const countTime = 200 * time.Millisecond

// Counts are events per response. A value is 0 if it could not be counted.
type Counts struct{ Syscalls, Allocations, Bytes float64 }

// Count runs a trial without timing it, because counting slows the server down. System
// calls need perf, and allocations need Program.Metrics.
func (s *Server) Count(ctx context.Context, t Trial) (Counts, error) {
	l, err := s.warmLoad(t, warmUp/2)
	if err != nil {
		return Counts{}, err
	}
	defer l.Close()
	var sum Counts
	for _, node := range s.route(t.Exchange) {
		c, err := node.count(ctx, l, t)
		if err != nil {
			return Counts{}, err
		}
		sum = Counts{sum.Syscalls + c.Syscalls, sum.Allocations + c.Allocations, sum.Bytes + c.Bytes}
	}
	return sum, nil
}

func (s *Server) count(ctx context.Context, l *Load, t Trial) (counts Counts, err error) {
	if s.Metrics {
		if counts, err = s.allocationsPerResponse(ctx, l, t.Rate); err != nil {
			return Counts{}, err
		}
	}
	stop, err := s.countSyscalls(ctx)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: system calls are not counted: %v\n", s.Name, err)
		return counts, nil
	}
	tally, runErr := l.Run(countTime, t.Rate)
	calls, stopErr := stop()
	counts.Syscalls = calls / float64(tally.Answered)
	return counts, errors.Join(runErr, stopErr, tally.check())
}

// allocationsPerResponse returns the median of three passes, because the server's periodic
// background work may fall into one of them.
func (s *Server) allocationsPerResponse(ctx context.Context, l *Load, rate int) (Counts, error) {
	var passes []Counts
	for range 3 {
		// A scrape allocates too. The difference between the first two measures how much.
		first, firstErr := s.allocated(ctx)
		before, beforeErr := s.allocated(ctx)
		tally, runErr := l.Run(countTime, rate)
		after, afterErr := s.allocated(ctx)
		if err := errors.Join(firstErr, beforeErr, runErr, afterErr, tally.check()); err != nil {
			return Counts{}, err
		}
		n := float64(tally.Answered)
		passes = append(passes, Counts{
			Allocations: (after.Allocations - 2*before.Allocations + first.Allocations) / n,
			Bytes:       (after.Bytes - 2*before.Bytes + first.Bytes) / n,
		})
	}
	return Counts{
		Allocations: SpreadOf(passes, func(c Counts) float64 { return c.Allocations }).Middle,
		Bytes:       SpreadOf(passes, func(c Counts) float64 { return c.Bytes }).Middle,
	}, nil
}

// allocated returns the server's allocations since it started.
func (s *Server) allocated(ctx context.Context) (Counts, error) {
	text, err := scrape(ctx, s.MetricsAddr)
	if err != nil {
		return Counts{}, err
	}
	objects, objectsErr := findNumber(text, `go_memstats_mallocs_total (\S+)`)
	size, sizeErr := findNumber(text, `go_memstats_alloc_bytes_total (\S+)`)
	return Counts{Allocations: objects, Bytes: size}, errors.Join(objectsErr, sizeErr)
}

// Metric returns the value of one of the server's series, given with its labels.
func (s *Server) Metric(ctx context.Context, series string) (float64, error) {
	text, err := scrape(ctx, s.MetricsAddr)
	if err != nil {
		return 0, err
	}
	return findNumber(text, regexp.QuoteMeta(series)+` (\S+)`)
}

func scrape(ctx context.Context, at netip.AddrPort) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at.String()+"/metrics", http.NoBody)
	if err != nil {
		return nil, err
	}
	res, err := (&http.Transport{DisableKeepAlives: true, DisableCompression: true}).RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("reading metrics: %w", err)
	}
	defer res.Body.Close()
	return io.ReadAll(res.Body)
}

// findNumber parses the group of a pattern that matches the start of a line.
func findNumber(text []byte, pattern string) (float64, error) {
	match := regexp.MustCompile("(?m)^" + pattern).FindSubmatch(text)
	if match == nil {
		return 0, fmt.Errorf("no line matches %q in %.200q", pattern, text)
	}
	return strconv.ParseFloat(string(match[1]), 64)
}

// countSyscalls counts the system calls of the process and its descendants until stop is called.
func (p *Process) countSyscalls(ctx context.Context) (stop func() (float64, error), err error) {
	pids, err := family(p.PID())
	if err != nil {
		return nil, err
	}
	var list []string
	for _, pid := range pids {
		list = append(list, strconv.Itoa(pid))
	}
	// perf counts while its command runs. This one reports its start, and ends with its input.
	const event = "raw_syscalls:sys_enter"
	cmd := exec.CommandContext(ctx, "perf", "stat", "-x,", "-e", event, "-p", strings.Join(list, ","),
		"--", "sh", "-c", "echo; exec cat")
	var report bytes.Buffer
	cmd.Stderr = &report
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return nil, err
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		err = errors.Join(err, cmd.Wait())
		return nil, fmt.Errorf("starting perf: %w: %.200q", err, report.Bytes())
	}
	return func() (float64, error) {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			return 0, fmt.Errorf("stopping perf: %w", err)
		}
		return findNumber(report.Bytes(), `(\d+),,`+event)
	}, nil
}
