package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"meridian/cmd/meridian/setup"
)

const pathUsage = "health check path, which must return status 200 " +
	"(default: /, where a redirect, 401, 403 or 404 also passes)"

func newInit() *cobra.Command {
	c := &setup.Init{}
	cmd := subcommand("init [DIRECTORY]", func(cmd *cobra.Command, args []string) error {
		c.Dir = append(args, cmp.Or(c.From, "."))[0]
		c.In, c.Out, c.Err = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
		c.HasFlag = cmd.Flags().Changed
		return c.Run()
	})
	f := cmd.Flags()
	f.StringVar(&c.From, "from", "", "directory with an imported service document, to complete instead of writing a new one")
	f.StringVar(&c.Zone, "zone", "", "DNS zone that you will delegate to Meridian, such as gtm.example.com")
	f.StringVar(&c.Name, "name", "www", "name of the service; clients look up NAME.ZONE")
	f.StringArrayVar(&c.Hostnames, "hostname", nil, "additional host name of the service, such as api.example.com; "+
		"point it to NAME.ZONE with a CNAME record, or by flattening at an apex (repeatable)")
	f.StringArrayVar(&c.NodeFlags, "node", nil, "machine that will run Meridian, as LOCATION=IP, "+
		"or LOCATION=PUBLIC_IP/PRIVATE_IP behind NAT; "+
		"append +IPV6 for dual stack; with --kubernetes, the address of the DNS load balancer (repeatable)")
	f.BoolVar(&c.PrivatePeering, "private-peering", false,
		"connect the nodes to each other at their private addresses; clients still use the public ones")
	f.StringArrayVar(&c.TargetFlags, "target", nil, "server that clients connect to directly, as LOCATION=IP, "+
		"LOCATION=IPV4+IPV6 or LOCATION=HOSTNAME (repeatable)")
	f.StringArrayVar(&c.BackendFlags, "backend", nil, "server that the gateways forward requests to, as LOCATION=URL (repeatable)")
	f.StringArrayVar(&c.CoordinateFlags, "coordinates", nil, "position of a location that is not an Azure, AWS or Google Cloud region, as LOCATION=LATITUDE,LONGITUDE (repeatable)")
	f.StringVar(&c.Method, "routing-method", "Performance", "how a location is chosen for each client: Performance, Priority or Weighted")
	f.StringVar(&c.TiedToRegion, "tied-to-region", "",
		"whether sessions or data are tied to one region: yes or no (default: yes with Priority and --witness, otherwise no)")
	f.StringVar(&c.Witness, "witness", "", "machine in a further location that only votes on health and on "+
		"the active location, as LOCATION=IP or LOCATION=PUBLIC_IP/PRIVATE_IP")
	f.StringVar(&c.Protocol, "protocol", "HTTP", "protocol of your servers, used for health checks: HTTP, HTTPS or TCP")
	f.StringVar(&c.PortFlag, "port", "", "port of your servers (default 80, or 443 with HTTPS)")
	f.StringVar(&c.ProbePath, "path", "", pathUsage)
	f.StringVar(&c.TLS, "tls", "", "source of the gateways' certificate: acme (Let's Encrypt), files (--certificate and --key), private-ca (generated, for trials) or none")
	f.StringVar(&c.CertFile, "certificate", "", "PEM file with your certificate and its chain; implies --tls files")
	f.StringVar(&c.KeyFile, "key", "", "PEM file with the private key of --certificate")
	f.StringVar(&c.Email, "acme-email", "", "contact address for your Let's Encrypt account")
	f.BoolVar(&c.TermsAgreed, "acme-agree-terms", false, "agree to the terms of service of Let's Encrypt; required with --tls acme")
	f.StringVar(&c.Dashboard, "dashboard", setup.DashboardLoopback, "how to reach the dashboard and admin API: loopback (through an SSH tunnel) or https (directly, at the node's address)")
	f.BoolVar(&c.Local, "local", false, "run all nodes on this machine without root, using loopback addresses and high ports; --tls defaults to private-ca")
	f.StringSliceVar(&c.References, "reference", nil, "IP:PORT of a reliable server outside your regions; nodes connect to it to check that their own network works")
	f.StringVar(&c.PlanSource, "plan-source", "file",
		"file applies edits of service.yaml on the first node, and api reads it only once (the default with --kubernetes)")
	f.BoolVar(&c.Kubernetes, "kubernetes", false, "write Helm values for one Kubernetes cluster in each location, instead of node files")
	f.StringVar(&c.ImageFlag, "image", "",
		"your build of the container image, as REPOSITORY:TAG; requires --kubernetes")
	f.StringArrayVar(&c.ClusterAddressFlags, "cluster-address", nil, "load balancer at which other locations reach a location's pods, as LOCATION=HOST[:PORT]; requires --kubernetes (repeatable)")
	f.BoolVar(&c.Force, "force", false, "overwrite existing files, except gossip.key and secrets.key")
	for _, choice := range c.Choices() {
		_ = cmd.RegisterFlagCompletionFunc(choice.Flag, cobra.FixedCompletions(choice.Allowed, cobra.ShellCompDirectiveNoFileComp))
	}
	return cmd
}
