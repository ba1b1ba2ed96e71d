package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"meridian/admin/client"
)

// savedSession is the result of meridian login.
type savedSession struct {
	Zone    string    `json:"zone"`
	Servers []string  `json:"servers"` // as given for the sign-in
	Hosts   []string  `json:"hosts"`   // that may receive the token; see client.HostOf
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// savedSessions lists the user's sessions, newest first.
type savedSessions []savedSession

func sessionsFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "meridian", "sessions.json"), err
}

// loadSessions returns nothing if the file is unusable, because other credentials must still work.
func loadSessions() (all savedSessions) {
	path, err := sessionsFile()
	if err != nil {
		return nil
	}
	if data, err := os.ReadFile(path); err != nil || json.Unmarshal(data, &all) != nil {
		return nil
	}
	return all
}

// tokenFor returns the token of the newest session for the cluster that servers belong to, or "".
func (all savedSessions) tokenFor(servers []string) string {
	for _, belongs := range []func(savedSession, string) bool{
		func(s savedSession, server string) bool { return slices.Contains(s.Servers, server) },
		func(s savedSession, server string) bool { return slices.Contains(s.Hosts, client.HostOf(server)) },
	} {
		for _, s := range all {
			if !s.expired() && slices.ContainsFunc(servers, func(server string) bool { return belongs(s, server) }) {
				return s.Token
			}
		}
	}
	return ""
}

// with adds a session in place of the previous one for its cluster, which has the same zone and shares a host.
func (all savedSessions) with(added savedSession) savedSessions {
	return slices.Insert(slices.DeleteFunc(all, func(s savedSession) bool {
		return s.Zone == added.Zone && slices.ContainsFunc(s.Hosts, func(h string) bool { return slices.Contains(added.Hosts, h) })
	}), 0, added)
}

func (s savedSession) expired() bool { return time.Now().After(s.Expires) }

// save replaces the file, which only the user can read.
func (all savedSessions) save() error {
	path, err := sessionsFile()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	var file *os.File
	if err == nil {
		file, err = os.CreateTemp(filepath.Dir(path), "sessions")
	}
	if err == nil {
		defer os.Remove(file.Name())
		err = errors.Join(json.NewEncoder(file).Encode(slices.DeleteFunc(all, savedSession.expired)), file.Close())
	}
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("saving the sessions: %w; set XDG_CONFIG_HOME to a directory that you can write", err)
	}
	return nil
}
