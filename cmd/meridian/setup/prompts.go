package setup

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// prompter asks for the settings of `meridian init` that no flag has set.
type prompter struct {
	*Init
	in *bufio.Reader
}

var errInputEnded = errors.New("the input ended before all questions were answered")

// ask repeats a question until accept takes the reply. An empty reply selects the
// default.
func (p *prompter) ask(question, byDefault string, accept func(string) error) error {
	if byDefault != "" {
		question += " [" + byDefault + "]"
	}
	for {
		fmt.Fprintf(p.Err, "%s: ", question)
		line, err := p.in.ReadString('\n')
		if err != nil && line == "" {
			fmt.Fprintln(p.Err)
			return errInputEnded
		}
		reply := strings.TrimSpace(line)
		reply = cmp.Or(reply, byDefault)
		if err := accept(reply); err != nil {
			fmt.Fprintf(p.Err, "  %v\n", err)
			continue
		}
		return nil
	}
}

// askUnless asks a question unless a flag has already answered it.
func (p *prompter) askUnless(flag, question, byDefault string, accept func(string) error) error {
	if p.HasFlag(flag) {
		return nil
	}
	return p.ask(question, byDefault, accept)
}

// eachWord applies accept to every word of a reply.
func eachWord(accept func(string) error) func(string) error {
	return func(reply string) error {
		for _, word := range strings.FieldsFunc(reply, func(r rune) bool { return r == ' ' || r == ',' }) {
			if err := accept(word); err != nil {
				return err
			}
		}
		return nil
	}
}

func storeIn(into *string) func(string) error {
	return func(reply string) error { *into = reply; return nil }
}

func appendTo(list *[]string) func(string) error {
	return eachWord(func(word string) error { *list = append(*list, word); return nil })
}

// complete asks all questions, or only those about coordinates, Kubernetes and
// certificates if the flags have set the zone, nodes and servers.
func (p *prompter) complete() error {
	steps := []func() error{p.coordinates, p.kubernetes, p.certificateSource, p.certificateDetails}
	if len(p.missingBasics()) > 0 {
		steps = slices.Concat([]func() error{p.names, p.kindOfSetup, p.locations, p.healthChecks}, steps)
		steps = append(steps, p.peering, p.tiedToRegion)
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (p *prompter) names() error {
	if p.Zone == "" {
		err := p.ask("DNS zone to delegate to Meridian, such as gtm.example.com", "", func(reply string) error {
			if p.Zone = reply; !strings.Contains(strings.Trim(reply, "."), ".") || strings.ContainsAny(reply, " /:") {
				return fmt.Errorf("zone %q must be a domain name that you control, such as gtm.example.com", reply)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return p.askUnless("name", "Name of the service (clients will look up NAME."+p.Zone+")", p.Name, storeIn(&p.Name))
}

// locations completes the locations that flags have named, and asks for more.
func (p *prompter) locations() error {
	for _, at := range p.Sites {
		if err := p.location(at); err != nil {
			return err
		}
	}
	for {
		at, err := p.nextLocation()
		if err != nil || at == nil {
			return err
		}
		if err := p.location(at); err != nil {
			return err
		}
	}
}

// nextLocation asks for the name of a location. It returns nil if the user is done.
func (p *prompter) nextLocation() (at *site, err error) {
	question, enough := "Location, such as West Europe or us-east-1", len(p.missingBasics()) == 0
	if enough {
		question = "Another location (leave empty to continue)"
	}
	err = p.ask(question, "", func(reply string) (err error) {
		switch {
		case reply != "":
			at, err = p.site(reply)
		case !enough:
			err = errors.New("at least one Meridian node and one of your servers are required")
		}
		return err
	})
	return at, err
}

func (p *prompter) location(at *site) error {
	nodes := "  IP addresses of the machines in " + at.Name + " that will run Meridian, if any " +
		"(PUBLIC_IP/PRIVATE_IP behind NAT, IPV4+IPV6 for dual stack)"
	servers := "  IP addresses or host names of your own servers in " + at.Name + ", if any"
	if p.Gateways && !p.Kubernetes {
		nodes = strings.Replace(nodes, ", if any", "", 1)
		servers = "  URLs of your own servers in " + at.Name + ", such as http://10.0.1.5:8080"
	}
	if p.Kubernetes {
		nodes = "  Static IP address for the DNS load balancer in " + at.Name + ", if Meridian will run there"
		servers += " (NAME.NAMESPACE.svc for a Service)"
	}
	for at.Nodes == 0 {
		err := p.ask(nodes, "", eachWord(func(word string) error { return p.addMachine(at, word) }))
		if err != nil {
			return err
		}
		if at.Nodes > 0 || !p.Gateways {
			break
		}
		fmt.Fprintln(p.Err, "  gateways need a Meridian node in every location; to start again, press Ctrl-C")
	}
	if len(at.Servers) == 0 {
		err := p.ask(servers, "", eachWord(func(word string) error { return p.addOwnServer(at, word) }))
		if err != nil {
			return err
		}
	}
	return p.coordinates()
}

// askForSites asks a question about each location that needs it. The question has a %s for the name.
func (p *prompter) askForSites(needs func(*site) bool, question string, add func(*site, string) error) error {
	for _, at := range p.Sites {
		if !needs(at) {
			continue
		}
		accept := func(reply string) error { return add(at, reply) }
		if err := p.ask(fmt.Sprintf(question, at.Name), "", accept); err != nil {
			return err
		}
	}
	return nil
}

func (p *prompter) coordinates() error {
	return p.askForSites(p.needsCoordinates, "Latitude and longitude of %s, such as 50.1,8.7", p.addCoordinates)
}

func (p *prompter) kubernetes() error {
	const question = "Static IP address or host name for the load balancer at which other locations reach %s"
	if err := p.askForSites(p.needsClusterAddress, question, p.addClusterAddress); err != nil || !p.Kubernetes {
		return err
	}
	return p.askUnless("image", "Your build of the container image, as REPOSITORY:TAG", "", p.setImage)
}

func (p *prompter) healthChecks() error {
	err, needsPort := p.checkUnusedFlags(p.HasFlag), !p.hasOnlyURLs()
	if err == nil && needsPort {
		allowed := slices.DeleteFunc(protocols(), func(name string) bool { return name == "TCP" && p.Gateways })
		err = p.askUnless("protocol", "Protocol of your servers ("+strings.Join(allowed, " or ")+")", p.Protocol,
			func(reply string) error { return choose(&p.Protocol, reply, allowed) })
	}
	if err == nil && needsPort {
		err = p.askUnless("port", "Port of your servers", defaultPort(p.Protocol), p.setPort)
	}
	if err == nil && p.Protocol != "TCP" {
		err = p.askUnless("path", "Health check path, such as /health, which must return status 200 (recommended)", p.ProbePath, storeIn(&p.ProbePath))
	}
	if err == nil && len(p.Machines) == 1 {
		err = p.askUnless("reference", "IP:PORT that the node can connect to in order to test its own network, such as your resolver 192.0.2.53:53 (optional)", "", appendTo(&p.References))
	}
	return err
}

// kindOfSetup asks whether to put gateways in front of the servers.
func (p *prompter) kindOfSetup() error {
	if slices.ContainsFunc([]string{"target", "backend"}, p.HasFlag) || p.Protocol == "TCP" {
		return nil
	}
	fmt.Fprint(p.Err, `How should clients reach your servers?
  dns       Directly. Meridian only answers DNS queries.
  gateways  Through Meridian's gateways, which terminate TLS and apply policies.
`)
	kind, byDefault := "", "dns"
	if p.HasServices() || p.Gateways || p.Kubernetes {
		byDefault = "gateways"
	}
	err := p.ask("Setup", byDefault, func(reply string) error {
		if err := choose(&kind, reply, []string{"dns", "gateways"}); err != nil {
			return err
		}
		if p.Gateways && kind == "dns" {
			return errors.New("servers that are given as URLs need gateways")
		}
		return nil
	})
	if err != nil || kind == "dns" {
		return err
	}
	p.Gateways = true
	p.inferTLS()
	return p.askUnless("hostname", "Other host names that clients will use, such as api.example.com (optional)", "", appendTo(&p.Hostnames))
}

// peering asks whether nodes that have private addresses should use them.
func (p *prompter) peering() error {
	if len(p.Machines) < 2 || p.Kubernetes || slices.ContainsFunc(p.Machines, func(m machine) bool { return !m.BehindNAT() }) {
		return nil
	}
	var reply string
	err := p.askUnless("private-peering", "Can the nodes reach each other at their private addresses (yes or no)", "no",
		func(text string) error { return choose(&reply, text, []string{"yes", "no"}) })
	if reply == "yes" {
		p.PrivatePeering = true
	}
	return err
}

// tiedToRegion asks whether clients may be moved between regions.
func (p *prompter) tiedToRegion() error {
	if len(p.Serving()) < 2 {
		return nil
	}
	return p.askUnless("tied-to-region", "Are sessions or data tied to one region? (yes or no)", p.regionAnswer(),
		func(reply string) error { return choose(&p.TiedToRegion, reply, []string{"yes", "no"}) })
}

func (p *prompter) certificateSource() error {
	if !p.Gateways || p.TLS != "" {
		return nil
	}
	fmt.Fprint(p.Err, `Where should the gateways get their TLS certificate?
  acme        From Let's Encrypt, with automatic renewal. Needs a public domain name.
  files       From certificate and key files that you already have.
  private-ca  From a private CA that init generates. Suitable for a trial.
  none        Nowhere. The gateways serve plain HTTP only.
`)
	return p.ask("Certificate", tlsACME, func(reply string) error { return choose(&p.TLS, reply, tlsSources()) })
}

func (p *prompter) certificateDetails() error {
	if len(p.missingTLS()) == 0 {
		return nil
	}
	if p.TLS == tlsFiles {
		if err := p.askUnless("certificate", "PEM file with the certificate and its chain", "", storeIn(&p.CertFile)); err != nil {
			return err
		}
		return p.askUnless("key", "PEM file with the private key", "", storeIn(&p.KeyFile))
	}
	if err := p.askUnless("acme-email", "Contact email address for Let's Encrypt (optional)", "", storeIn(&p.Email)); err != nil {
		return err
	}
	return p.ask("Type yes to agree to the terms of service at https://letsencrypt.org/repository/", "", func(reply string) error {
		if p.TermsAgreed = strings.EqualFold(reply, "yes"); !p.TermsAgreed {
			return errors.New("certificates are only issued if you agree; to choose another source, press Ctrl-C and start again")
		}
		return nil
	})
}
