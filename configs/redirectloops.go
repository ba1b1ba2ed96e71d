package configs

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
)

// maxRedirects is the number of redirects after which browsers give up.
const maxRedirects = 20

// checkRedirectLoops rejects a redirect that leads back to its API forever, directly or through other redirects.
func (c *hostCompiler) checkRedirectLoops() {
	var routes apiRoutes
	for i := range c.out.APIs {
		to := c.out.APIs[i].Redirect
		if to == nil {
			continue
		}
		if routes == nil {
			routes = routesOf(c.out.APIs)
		}
		at, target := yamldoc.Top("apis").Item(i).Key("redirect").Key("to"), netparse.QuoteURL(to.String())
		switch loops, otherPort := c.followRedirects(routes, i); {
		case loops && otherPort != "":
			c.r.Warn(at, "%s leads to this API again if the gateways listen on port %s, because APIs match every port",
				target, otherPort)
		case loops:
			c.r.Fail(at, "%s leads to this API again, so clients would be redirected forever; "+
				"add an API that serves the target, or change the hosts or path of this one", target)
		}
	}
}

// followRedirects follows a request for the path of an API. otherPort is a port on the way that
// the plan does not mention, so that only the node files can tell whether gateways serve it.
func (c *hostCompiler) followRedirects(routes apiRoutes, start int) (loops bool, otherPort string) {
	next, rest := start, ""
	for range maxRedirects {
		to := c.out.APIs[next].Redirect
		host, path := strings.TrimSuffix(lower(to.Hostname()), "."), strings.TrimSuffix(lower(to.Path), "/")+rest
		i, found := routes.find(host, path)
		if !found || !c.namesGateways(routes, host) {
			return false, ""
		}
		api := &c.out.APIs[i]
		if api.Redirect == nil || len(api.Protocols) > 0 && !slices.Contains(api.Protocols, to.Scheme) {
			return false, ""
		}
		if !c.isGatewayPort(to) {
			otherPort = to.Port()
		}
		next, rest, loops = i, strings.TrimPrefix(path, strings.TrimSuffix(lower(api.Path), "/")), loops || i == start
	}
	return loops, otherPort
}

// namesGateways reports whether the plan expects requests for a host to arrive at the gateways.
func (c *hostCompiler) namesGateways(routes apiRoutes, host string) bool {
	switch x := &c.out.hostIndex; {
	case routes[host] != nil:
		return true
	case x.find(host).match == HostDeclared:
		return c.out.LeadsToGateways(host)
	case x.existing[host]: // a static record
		return x.mentioned[host]
	}
	return c.out.Publishes(host)
}

func (c *hostCompiler) isGatewayPort(u *url.URL) bool {
	port, err := strconv.Atoi(u.Port())
	return err != nil || port == int(httpPort(u.Scheme == "https")) ||
		slices.ContainsFunc(c.out.Gateways, func(g Gateway) bool { return int(g.Port) == port })
}
