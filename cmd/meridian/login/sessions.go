package login

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"meridian/admin/api"
	"meridian/admin/client"
)

// Session is the result of meridian login.
type Session struct {
	Servers []string  `json:"servers"` // as given for the sign-in
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
	Private bool      `json:"private"` // false if release 0.5.0 saved it for all users of sudo
}

// Sessions lists the user's sessions, newest first.
type Sessions []Session

// sessionsFile gives each user of sudo a separate file, unless sudo has kept their own home directory.
func sessionsFile() (string, error) {
	dir, err := os.UserConfigDir()
	if name := os.Getenv("SUDO_USER"); name != "" {
		if u, _ := user.Lookup(name); u == nil || !strings.HasPrefix(dir, u.HomeDir+"/") {
			return filepath.Join(dir, "meridian", "sessions-"+url.PathEscape(name)+".json"), err
		}
	}
	return filepath.Join(dir, "meridian", "sessions.json"), err
}

// Load returns nothing if the file is unusable, because other credentials must still work.
func Load() (all Sessions) {
	path, err := sessionsFile()
	if err != nil {
		return nil
	}
	data, err := os.ReadFile(path)
	shared := os.IsNotExist(err)
	if shared {
		data, err = os.ReadFile(filepath.Join(filepath.Dir(path), "sessions.json"))
	}
	if err != nil || json.Unmarshal(data, &all) != nil {
		return nil
	}
	return slices.DeleteFunc(all, func(s Session) bool { return s.expired() || shared && s.Private })
}

// Find returns the newest session for the servers in o, or the zero value. Servers at which the user has
// not signed in must prove that they belong to the same cluster.
func (all Sessions) Find(o client.Options) (none Session) {
	for _, s := range all {
		if slices.ContainsFunc(o.Servers, func(server string) bool { return slices.Contains(s.Servers, server) }) {
			return s
		}
	}
	if len(all) == 0 {
		return none
	}
	c, err := client.New(o)
	if err != nil {
		return none // the command's own client reports it
	}
	defer c.Close()
	for _, s := range all {
		if i := c.ServerOfSession(context.Background(), s.Token); i >= 0 {
			s.Servers = append(slices.Clip(s.Servers), o.Servers[i])
			return s
		}
	}
	return none
}

// Without removes the session with a token.
func (all Sessions) Without(token string) Sessions {
	return slices.DeleteFunc(all, func(s Session) bool { return s.Token == token })
}

func (s Session) expired() bool { return time.Now().After(s.Expires) }

// Save replaces the file, which only the user can read.
func (all Sessions) Save() error {
	path, err := sessionsFile()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	var data []byte
	if err == nil {
		data, err = json.Marshal(all)
	}
	if err == nil {
		err = writePrivate(path, data)
	}
	if err != nil {
		return fmt.Errorf("saving the sessions: %w; set XDG_CONFIG_HOME to a directory that you can write", err)
	}
	return nil
}

// End signs out at the servers in o.
func (s Session) End(ctx context.Context, o client.Options) error {
	o.Token, o.SignedInAt = s.Token, s.Servers
	c, err := client.New(o)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Logout(ctx, api.ChangeOptions{Reason: "signed out"})
	return err
}

// writePrivate replaces a file with one that only its owner can read. renameio.WriteFile would keep the old mode.
func writePrivate(path string, data []byte) error {
	f, err := renameio.TempFile(filepath.Dir(path), path)
	if err != nil {
		return err
	}
	defer f.Cleanup()
	if _, err := f.Write(data); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}
