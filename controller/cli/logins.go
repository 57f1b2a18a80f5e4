package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"volant/controller/server/web/client"
	"volant/internal/atomicfile"
	"volant/internal/source"
)

// DefaultServer is the value of --on that stands for the server of the latest login.
const DefaultServer = "default"

const maxLogins = 1 << 20 // bytes

// Logins are the servers that volant login has saved.
type Logins struct {
	Default string            `json:"default,omitempty"`
	Tokens  map[string]string `json:"tokens"` // by URL
	// Created has the URLs whose tokens volant login has created. Pasted ones may have other uses.
	Created []string `json:"created,omitempty"`
}

// Remove forgets the login for a URL. It returns the token if volant login has created it.
func (l *Logins) Remove(address string) (created string) {
	if i := slices.Index(l.Created, address); i >= 0 {
		created = l.Tokens[address]
		l.Created = slices.Delete(l.Created, i, i+1)
	}
	delete(l.Tokens, address)
	if l.Default == address { // another server must not get the next command unasked
		l.Default = ""
	}
	return created
}

// loginsPath returns the file of the logins, or "" without a home directory. No setting moves it,
// so that a project's ansible.cfg cannot select the server.
func (p *Process) loginsPath() string {
	dir, _ := p.Getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		if p.Home == "" {
			return ""
		}
		dir = filepath.Join(p.Home, ".config")
	}
	return filepath.Join(dir, "volant", "logins.json")
}

// Logins reads the saved logins. It refuses a file to which other users have access.
func (p *Process) Logins() (*Logins, error) {
	path := p.loginsPath()
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission): // HOME may be another user's
		return &Logins{Tokens: map[string]string{}}, nil
	case err != nil:
		return nil, fmt.Errorf("reading the logins: %w", err)
	case info.Mode().Perm()&0o077 != 0:
		return nil, fmt.Errorf("other users have access to the tokens in %s; run chmod 600 on it", path)
	}
	text, err := source.Read(nil, path, maxLogins)
	if err != nil {
		return nil, fmt.Errorf("reading the logins: %w", err)
	}
	var l Logins
	if json.Unmarshal(text, &l) != nil || l.Tokens == nil { // the error could quote a token
		return nil, fmt.Errorf("%s is damaged; delete it and run volant login again", path)
	}
	return &l, nil
}

// SaveLogins replaces the saved logins with a file that only the user can read.
func (p *Process) SaveLogins(l *Logins) error {
	path := p.loginsPath()
	if path == "" {
		return errors.New("saving the logins: set HOME or XDG_CONFIG_HOME")
	}
	text, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("saving the logins: %w", err)
	}
	return atomicfile.Write(path, append(text, '\n'), atomicfile.Options{Mode: 0o600, Anew: true, Sync: true})
}

// Connect returns a client of the server that --on names. For a URL, the token is the first of:
// the file in VOLANT_REPORT_TOKEN_FILE, the login for exactly that URL, and report_token_file.
func (p *Session) Connect(address string) (*client.Client, error) {
	c := &client.Client{}
	if address != DefaultServer {
		if err := c.Parse(address); err != nil {
			return nil, OptionsError("--on: %s", err)
		}
		c.TokenFile = p.Config.String("VOLANT_REPORT_TOKEN_FILE")
		if file, _ := p.Getenv("VOLANT_REPORT_TOKEN_FILE"); file != "" {
			return c, nil
		}
	}
	logins, err := p.Logins()
	if err != nil {
		return nil, err
	}
	if address == DefaultServer {
		if c.URL = logins.Default; c.URL == "" {
			return nil, UsageError("no server is selected; run volant login URL, or use --on URL")
		}
	}
	if c.Token = logins.Tokens[c.URL]; c.Token != "" {
		c.TokenFile = ""
	}
	return c, nil
}
