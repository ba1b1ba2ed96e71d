package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/backoff"
)

// WithDevice prints a code, and waits until the user has entered it on any device.
func WithDevice(ctx context.Context, c *client.Client, say func(string)) (api.Login, error) {
	prompt, err := c.BeginLogin(ctx, api.LoginRequest{})
	if err != nil {
		return api.Login{}, err
	}
	say("Open this page on any device, and enter or confirm the code " + prompt.UserCode + ":")
	say("  " + prompt.URL)
	const maxFailures = 10 // in a row
	for interval, failures := max(prompt.Interval, 1), 0; backoff.Sleep(ctx.Done(), time.Duration(interval)*time.Second); {
		login, err := c.FinishLogin(ctx, api.LoginGrant{Verifier: prompt.Verifier})
		switch {
		case err != nil && client.KindOf(err) != api.Unauthorized && failures < maxFailures:
			failures++
			continue
		case err != nil || !login.Pending:
			return login, err
		case login.SlowDown:
			interval += 5
		}
		failures = 0
	}
	return api.Login{}, context.Cause(ctx)
}

// WithBrowser opens the provider's page, and waits for its redirect to a port on this machine.
func WithBrowser(ctx context.Context, c *client.Client, say func(string), port uint16) (api.Login, error) {
	grant := api.LoginGrant{RedirectURI: fmt.Sprintf("http://localhost:%d/callback", port)}
	prompt, err := c.BeginLogin(ctx, grant.LoginRequest)
	if err != nil {
		return api.Login{}, err
	}
	page, err := url.Parse(prompt.URL)
	if err != nil || !slices.Contains([]string{"http", "https"}, page.Scheme) {
		return api.Login{}, fmt.Errorf("the node has sent %q instead of the URL of a web page", prompt.URL)
	}
	responses := make(chan string, 1)
	stop, err := serveOnLocalhost(port, callbackHandler(page.Query().Get("state"), responses))
	defer stop()
	if err != nil {
		return api.Login{}, fmt.Errorf("waiting for the browser: %w; use --device, or another --port", err)
	}
	say("Open this page in a browser on this machine, or use --device:")
	say("  " + prompt.URL)
	if browser := exec.Command(cmp.Or(os.Getenv("BROWSER"), "xdg-open"), prompt.URL); browser.Start() == nil {
		_ = browser.Process.Release() // the browser outlives this command
	}
	select {
	case grant.Response = <-responses:
		grant.Verifier = prompt.Verifier
		return c.FinishLogin(ctx, grant)
	case <-ctx.Done():
		return api.Login{}, context.Cause(ctx)
	}
}

// callbackHandler passes on the provider's response. Other pages cannot end the wait, because they lack the state.
func callbackHandler(state string, responses chan<- string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("state") != state {
			http.Error(w, "The state does not belong to the sign-in that meridian login is waiting for.", http.StatusBadRequest)
			return
		}
		const text = "You can close this page. The result of the sign-in is in your terminal.\n"
		w.Header().Set("Content-Length", strconv.Itoa(len(text)))
		fmt.Fprint(w, text)
		_ = http.NewResponseController(w).Flush() // the server may be closed before this handler returns
		select {
		case responses <- r.URL.RawQuery:
		default:
		}
	}
}

// serveOnLocalhost listens on both loopback addresses, if the machine has them. stop is never nil.
func serveOnLocalhost(port uint16, handler http.Handler) (stop func(), _ error) {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	var serving sync.WaitGroup
	stop = func() {
		_ = server.Close() // nothing is left to send
		serving.Wait()
	}
	for i, host := range []string{"127.0.0.1", "::1"} {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(int(port))))
		if err == nil {
			serving.Go(func() { _ = server.Serve(l) })
		} else if i == 0 || errors.Is(err, syscall.EADDRINUSE) {
			return stop, err
		}
	}
	return stop, nil
}
