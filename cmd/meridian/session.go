package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/login"
	"meridian/cmd/meridian/output"
)

var errNotSignedIn = errors.New("you are not signed in at these servers; run meridian login, or check --server")

func newSession(a *globalFlags) *cobra.Command {
	return group("session",
		subcommand("list", runQuery(a, noArgument((*client.Client).Sessions), writeSessions)),
		a.mutation(command("delete NAME"), mutateNamed((*client.Client).EndSessions)),
		subcommand("token", func(cmd *cobra.Command, _ []string) error {
			token := login.Load().Find(a.clientOptions()).Token
			if token == "" {
				return errNotSignedIn
			}
			output.Line(cmd.OutOrStdout(), "%s", token)
			return nil
		}),
	)
}

func writeSessions(w io.Writer, all *api.Sessions) {
	header := []any{"SESSION", "PERSON", "ROLE", "PROFILES", "CREATED", "EXPIRES", "NODE", "FROM"}
	output.Table(w, header, all.Sessions, func(s *api.Session) []any {
		return []any{
			s.ID, s.Name, orDash(string(s.Role)), orDash(strings.Join(s.Profiles, " ")),
			formatTime(&s.Created), formatTime(&s.Expires), s.Node, s.Remote,
		}
	})
}

func newWhoami(a *globalFlags) *cobra.Command {
	return subcommand("whoami", runQuery(a, noArgument((*client.Client).Caller), func(w io.Writer, c *api.Caller) {
		output.Line(w, "%s", callerText(c))
	}))
}

func callerText(c *api.Caller) string {
	if len(c.Profiles) > 0 {
		return fmt.Sprintf("%s (%s of %s)", c.Name, c.Role, strings.Join(c.Profiles, ", "))
	}
	return fmt.Sprintf("%s (%s)", c.Name, c.Role)
}

func newLogout(a *globalFlags) *cobra.Command {
	return subcommand("logout", func(cmd *cobra.Command, _ []string) error {
		all := login.Load()
		session := all.Find(a.clientOptions())
		if session.Token == "" {
			return errNotSignedIn
		}
		if err := all.Without(session.Token).Save(); err != nil {
			return err
		}
		switch err := session.End(cmd.Context(), a.clientOptions()); {
		case err == nil:
			output.Line(cmd.OutOrStdout(), "Signed out")
		case client.KindOf(err) == api.Unauthorized, client.KindOf(err) == api.NotFound:
			output.Line(cmd.OutOrStdout(), "Removed the session from this machine; these servers do not accept it")
		default:
			return fmt.Errorf("the session was removed from this machine, but is valid until it expires: %w", err)
		}
		return nil
	})
}

const loginTimeout = 15 * time.Minute

func newLogin(a *globalFlags) *cobra.Command {
	cmd := command("login")
	device := cmd.Flags().Bool("device", false, "sign in with a code on another device (default over SSH)")
	port := cmd.Flags().Uint16("port", 18053, "port of the redirect URI, http://localhost:PORT/callback")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := client.New(a.clientOptions())
		if err != nil {
			return err
		}
		defer c.Close()
		ctx, cancel := context.WithTimeoutCause(cmd.Context(), loginTimeout, errors.New("nobody signed in within 15 minutes"))
		defer cancel()
		var result api.Login
		say := func(text string) { output.Line(cmd.ErrOrStderr(), "%s", text) }
		if *device || !cmd.Flags().Changed("device") && os.Getenv("SSH_CONNECTION") != "" {
			result, err = login.WithDevice(ctx, c, say)
		} else {
			result, err = login.WithBrowser(ctx, c, say, *port)
		}
		if err != nil {
			return err
		}
		return a.keepSession(cmd, &result)
	}
	return cmd
}

// keepSession saves a new session in place of the cluster's previous one.
func (a *globalFlags) keepSession(cmd *cobra.Command, result *api.Login) error {
	lifetime := result.Session.Expires.Sub(result.Session.Created) // the clocks may differ
	expires := time.Now().Add(lifetime)
	saved := login.Session{Servers: a.serverList(), Token: result.Clear, Expires: expires, Private: true}
	all := login.Load()
	previous := all.Find(a.clientOptions())
	if err := slices.Insert(all.Without(previous.Token), 0, saved).Save(); err != nil {
		return err
	}
	if previous.Token != "" {
		_ = previous.End(cmd.Context(), a.clientOptions()) // it may have been ended already
	}
	if a.credentials.OrEnvironment() != (client.Credentials{}) || a.clientOptions().TLS.Cert != "" {
		output.Line(cmd.ErrOrStderr(),
			"warning: commands use the session only if no token or client certificate is set")
	}
	lineIfSet(cmd.ErrOrStderr(), "warning: %s", result.Warning)
	return a.show(cmd.OutOrStdout(), result.Session, func(w io.Writer) {
		output.Line(w, "Signed in as %s until %s",
			callerText(&result.Session.Caller), formatTime(&result.Session.Expires))
	})
}
