package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/text/textfile"
)

// maxSecret is the most bytes of a secret.
const maxSecret = 32 << 10

func newSecret(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "secret", Short: "Secrets the plan names; their values are never shown"}
	cmd.AddCommand(
		verb("list", "Names, versions and fingerprints", shows(a, noArgument((*client.Client).Secrets), writeSecrets)),
		newSecretSet(a), newSecretRotate(a),
		a.order(&cobra.Command{Use: "delete NAME", Short: "Delete a secret", Args: cobra.ExactArgs(1)}, orderNamed((*client.Client).DeleteSecret)),
	)
	return cmd
}

func writeSecrets(w io.Writer, all *api.Secrets) {
	tableOf(w, []any{"SECRET", "KIND", "VERSION", "FINGERPRINT", "CREATED", "BY", "USED BY"}, all.Secrets, func(s *api.Secret) []any {
		return []any{s.Name, s.Kind, s.Version, s.Fingerprint, moment(&s.Created), s.By, dash(strings.Join(s.Used, " "))}
	})
}

func newSecretRotate(a *adminAccess) *cobra.Command {
	o := &order{}
	cmd := &cobra.Command{
		Use: "rotate NAME", Short: "Give a secret a new random value; it is shown this once", Args: cobra.ExactArgs(1),
		Long: "Makes a new value, which gateways send from then on, and writes it to standard\n" +
			"output, this once, for who has to give it to the backend; everything else goes to\n" +
			"standard error. With -o json or yaml all of it is in the document. Where the backend\n" +
			"has to have the value first, make one there and use secret set.",
		RunE: a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
			change, err := c.RotateSecret(cmd.Context(), args[0], o.terms(a))
			if err != nil {
				return err
			}
			return a.showClear(cmd, &change, &change, change.Clear)
		}),
	}
	o.addFlags(cmd)
	return cmd
}

// showClear shows a change that made a secret: only the secret on standard
// output, the rest on standard error.
func (a *adminAccess) showClear(cmd *cobra.Command, result any, change *api.Change, secret string) error {
	err := a.show(cmd.OutOrStdout(), result, func(w io.Writer) {
		writeChange(cmd.ErrOrStderr(), change)
		if secret != "" {
			fmt.Fprintln(w, secret)
		}
	})
	if err != nil {
		return err
	}
	return incomplete(change)
}

func newSecretSet(a *adminAccess) *cobra.Command {
	var file string
	var binary bool
	cmd := &cobra.Command{
		Use: "set NAME < FILE", Short: "Set a secret to what is read from standard input or a file", Args: cobra.ExactArgs(1),
		Long: "Sets a secret to what is read from standard input, or from --file. There is no flag\n" +
			"for the value: it would show in process lists.\n\n" +
			"Text is taken in UTF-8 without a byte-order mark, less one line break at its end.\n" +
			"What is no text, such as random octets, is taken octet for octet. Where that is not\n" +
			"plain, standard error says what was done; with --binary everything is taken octet\n" +
			"for octet.",
	}
	cmd.Flags().StringVar(&file, "file", "", "read from this file")
	cmd.Flags().BoolVar(&binary, "binary", false, "take every octet, also a last line break and a byte-order mark")
	return a.order(cmd, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		value, err := readSecret(cmd.InOrStdin(), file)
		if err != nil {
			return api.Change{}, err
		}
		if !binary {
			var note string
			if value, note = secretText(value); note != "" {
				fmt.Fprintf(cmd.ErrOrStderr(), "secret %s: %s\n", args[0], note)
			}
		}
		if n := len(value); n < 1 || n > maxSecret {
			return api.Change{}, fmt.Errorf("secret of %d bytes or more: want 1 to %d", n, maxSecret)
		}
		return c.SetSecret(ctx, args[0], value, t)
	})
}

// readSecret returns the octets of a file, or of in without one.
func readSecret(in io.Reader, file string) (data []byte, err error) {
	if file != "" {
		var f *os.File
		if f, err = os.Open(file); err != nil {
			return nil, fmt.Errorf("reading secret: %w", err)
		}
		defer func() { _ = f.Close() }() // read only
		in = f
	}
	if data, err = io.ReadAll(io.LimitReader(in, 2*maxSecret+6)); err != nil { // also in UTF-16
		return nil, fmt.Errorf("reading secret: %w", err)
	}
	return data, nil
}

// secretText returns the text in data, or data itself if it is no text, with a
// note if it may not be what the user expects.
func secretText(data []byte) (value []byte, note string) {
	text, marked := bytes.CutPrefix(data, []byte("\ufeff"))
	if marked {
		note = "its byte-order mark is left out (--binary keeps it)"
	}
	if letters, _ := lettersOf(text); letters == 0 {
		// Random octets may begin with a byte-order mark of UTF-16, but then the rest
		// is no text.
		marked = bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
		decoded, err := textfile.Decode(data)
		if letters, ascii := lettersOf(decoded); !marked || err != nil || 2*ascii < letters || letters == 0 {
			if line := withoutLineEnd(data); len(line) < len(data) && !bytes.ContainsFunc(line, unicode.IsControl) {
				return line, "text in a code page, taken without its last line end (--binary keeps it)"
			}
			return data, fmt.Sprintf("no text, so all %d octets are taken as they are", len(data))
		}
		text, note = decoded, "text in UTF-16 is taken in UTF-8 (--binary takes its octets)"
	}
	return withoutLineEnd(text), note
}

func withoutLineEnd(text []byte) []byte {
	return bytes.TrimSuffix(bytes.TrimSuffix(text, []byte("\n")), []byte("\r"))
}

// lettersOf counts the characters of a text, and those of them in ASCII; it
// returns 0 for data that is no text.
func lettersOf(data []byte) (all, ascii int) {
	if !utf8.Valid(data) {
		return 0, 0
	}
	for _, r := range string(data) {
		if unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) || r == utf8.RuneError {
			return 0, 0
		}
		all++
		if r < utf8.RuneSelf {
			ascii++
		}
	}
	return all, ascii
}
