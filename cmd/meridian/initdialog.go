package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
)

// dialog asks questions, one line each.
type dialog struct {
	in  *bufio.Reader
	out io.Writer
}

var errNoAnswer = errors.New("the answers ended too early")

// ask repeats a question until take accepts the answer; an empty one stands for
// usual.
func (d *dialog) ask(question, usual string, take func(string) error) error {
	if usual != "" {
		question += " [" + usual + "]"
	}
	for {
		fmt.Fprintf(d.out, "%s: ", question)
		line, err := d.in.ReadString('\n')
		if err != nil && line == "" {
			fmt.Fprintln(d.out)
			return errNoAnswer
		}
		answer := strings.TrimSpace(line)
		if answer == "" {
			answer = usual
		}
		if err := take(answer); err != nil {
			fmt.Fprintf(d.out, "  %v\n", err)
			continue
		}
		return nil
	}
}

// each applies take to every word of an answer.
func each(take func(string) error) func(string) error {
	return func(answer string) error {
		for _, word := range strings.FieldsFunc(answer, func(r rune) bool { return r == ' ' || r == ',' }) {
			if err := take(word); err != nil {
				return err
			}
		}
		return nil
	}
}

// complete asks for missing values of a setup, and for those that no flag has
// set.
func (d *dialog) complete(s *setup, set func(flag string) bool) error {
	if s.Zone != "" && len(s.Machines) > 0 && len(s.targets()) > 0 {
		return d.coordinates(s)
	}
	if s.Zone == "" {
		err := d.ask("Zone that the parent zone will delegate, such as gtm.example.com", "", func(a string) error {
			if s.Zone = a; !strings.Contains(strings.Trim(a, "."), ".") || strings.ContainsAny(a, " /:") {
				return fmt.Errorf("zone %q: want a domain name below one of yours", a)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if !set("name") {
		if err := d.ask("Name in it that clients ask for", s.Name, func(a string) error { s.Name = a; return nil }); err != nil {
			return err
		}
	}
	if err := d.locations(s); err != nil {
		return err
	}
	return d.probes(s, set)
}

// coordinates asks for the coordinates of locations with targets that are no
// cloud regions.
func (d *dialog) coordinates(s *setup) error {
	for _, at := range s.Sites {
		if at.placed() || len(at.Targets) == 0 {
			continue
		}
		err := d.ask("Where "+at.Name+" is, in degrees north and east, such as 50.1,8.7", "", func(a string) error { return s.addCoordinates(at.Name, a) })
		if err != nil {
			return err
		}
	}
	return nil
}

// locations asks for locations until there are a node and a target.
func (d *dialog) locations(s *setup) error {
	for _, at := range s.Sites {
		if err := d.location(s, at); err != nil {
			return err
		}
	}
	for {
		at, err := d.another(s)
		if err != nil || at == nil {
			return err
		}
		if err := d.location(s, at); err != nil {
			return err
		}
	}
}

// another asks for one more location; nil if the answer is none.
func (d *dialog) another(s *setup) (at *site, err error) {
	question, missing := "Location, such as West Europe", s.missing()
	if missing == "" {
		question = "Another location (empty: no more)"
	}
	err = d.ask(question, "", func(a string) (err error) {
		switch {
		case a != "":
			at, err = s.site(a)
		case missing != "":
			err = fmt.Errorf("still missing: %s", missing)
		}
		return err
	})
	return at, err
}

// location asks for the missing values of a location.
func (d *dialog) location(s *setup, at *site) error {
	if at.machines == 0 {
		err := d.ask("  Addresses of machines there that will run Meridian (PUBLIC/OWN behind an address translation; empty: none)", "",
			each(func(a string) error { return s.addMachine(at.Name, a) }))
		if err != nil {
			return err
		}
	}
	if len(at.Targets) == 0 {
		err := d.ask("  Addresses or host names there at which the service answers (empty: none)", "",
			each(func(a string) error { return s.addTarget(at.Name, a) }))
		if err != nil {
			return err
		}
	}
	return d.coordinates(s)
}

// probes asks how the service is probed.
func (d *dialog) probes(s *setup, set func(flag string) bool) error {
	for _, q := range []struct {
		flag, question, usual string
		skip                  func() bool
		take                  func(string) error
	}{
		{"protocol", "Protocol at which the service answers: HTTP, HTTPS or TCP", s.Protocol, nil, func(a string) error { return choose(&s.Protocol, a, protocols()) }},
		{"port", "Port (empty: the protocol's own)", "", nil, s.setPort},
		{"path", "Path that answers 200 while it is well", s.ProbePath, func() bool { return s.Protocol == "TCP" }, func(a string) error { s.ProbePath = a; return nil }},
		{
			"reference", "Address and port that answer while the node has a network, such as your resolver's 192.0.2.53:53 (empty: none)", "", s.Clustered,
			each(func(a string) error { s.References = append(s.References, a); return nil }),
		},
	} {
		if set(q.flag) || q.skip != nil && q.skip() {
			continue
		}
		if err := d.ask(q.question, q.usual, q.take); err != nil {
			return err
		}
	}
	return nil
}
