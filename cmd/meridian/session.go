package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

var errNotSignedIn = errors.New("you are not signed in at these servers; run meridian login, or check --server")

func newSession(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "session"}
	cmd.AddCommand(
		subcommand("list", runQuery(a, noArgument((*client.Client).Sessions), writeSessions)),
		a.mutation(&cobra.Command{Use: "delete NAME", Args: cobra.ExactArgs(1)}, mutateNamed((*client.Client).EndSessions)),
		subcommand("token", func(cmd *cobra.Command, _ []string) error {
			token := loadSessions().find(a.clientOptions()).Token
			if token == "" {
				return errNotSignedIn
			}
			printLine(cmd.OutOrStdout(), "%s", token)
			return nil
		}),
	)
	return cmd
}

func writeSessions(w io.Writer, all *api.Sessions) {
	header := []any{"SESSION", "PERSON", "ROLE", "PROFILES", "CREATED", "EXPIRES", "NODE", "FROM"}
	tableOf(w, header, all.Sessions, func(s *api.Session) []any {
		return []any{
			s.ID, s.Name, orDash(string(s.Role)), orDash(strings.Join(s.Profiles, " ")),
			formatTime(&s.Created), formatTime(&s.Expires), s.Node, s.Remote,
		}
	})
}

func newWhoami(a *globalFlags) *cobra.Command {
	return subcommand("whoami", runQuery(a, noArgument((*client.Client).Caller), func(w io.Writer, c *api.Caller) {
		printLine(w, "%s", callerText(c))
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
		all := loadSessions()
		session := all.find(a.clientOptions())
		if session.Token == "" {
			return errNotSignedIn
		}
		if err := all.without(session.Token).save(); err != nil {
			return err
		}
		switch err := a.endSession(cmd.Context(), session); {
		case err == nil:
			printLine(cmd.OutOrStdout(), "Signed out")
		case client.KindOf(err) == api.Unauthorized, client.KindOf(err) == api.NotFound:
			printLine(cmd.OutOrStdout(), "Removed the session from this machine; these servers do not accept it")
		default:
			return fmt.Errorf("the session was removed from this machine, but is valid until it expires: %w", err)
		}
		return nil
	})
}

func (a *globalFlags) endSession(ctx context.Context, session savedSession) error {
	o := a.clientOptions()
	o.Token, o.SignedInAt = session.Token, session.Servers
	c, err := client.New(o)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Logout(ctx, api.ChangeOptions{Reason: "signed out"})
	return err
}
