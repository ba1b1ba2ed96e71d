package main

import (
	"context"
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
	Servers []string  `json:"servers"` // as given for the sign-in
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
	return slices.DeleteFunc(all, savedSession.expired)
}

// find returns the newest session for the servers in o, or the zero value. Servers at which the user has
// not signed in must prove that they belong to the same cluster.
func (all savedSessions) find(o client.Options) (none savedSession) {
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
		if c.OwnsSession(context.Background(), s.Token) {
			return s
		}
	}
	return none
}

func (all savedSessions) without(token string) savedSessions {
	return slices.DeleteFunc(all, func(s savedSession) bool { return s.Token == token })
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
		defer func() { _ = os.Remove(file.Name()) }() // it is gone if the rename has succeeded
		err = errors.Join(json.NewEncoder(file).Encode(all), file.Close())
	}
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("saving the sessions: %w; set XDG_CONFIG_HOME to a directory that you can write", err)
	}
	return nil
}
