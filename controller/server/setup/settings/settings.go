// Package settings reads the server's own file, server.yml in its data directory.
//
// The file belongs to the administrator, whereas volant.yml (package jobs) belongs to a project.
// Package yamlfile decodes both, so an unknown key is an error.
//
// Package server reloads the file while it runs. A reload replaces the settings and never modifies
// them, and keys that need a restart keep their values. An operation that reads several keys calls
// [Settings.Current] once, so that they come from one version.
package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"volant/controller/project/yamlfile"
	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/auth/directory"
	"volant/controller/server/model"
	"volant/internal/lazyregexp"
	"volant/internal/source"
)

// Name is the file's name in the data directory.
const Name = "server.yml"

// Settings is the content of server.yml. docs/reference/server-yml.md explains every key; a test compares the two.
type Settings struct {
	Listen    string     `yaml:"listen"`
	URL       string     `yaml:"url"` // the public address of the server
	TLS       TLS        `yaml:"tls"`
	PlainHTTP bool       `yaml:"plain_http"`
	Proxies   Networks   `yaml:"trusted_proxies" alias:"proxies"`   // whose X-Forwarded-* headers are trusted
	Sessions  Duration   `yaml:"session_lifetime" alias:"sessions"` // how long a login in a browser lasts
	OIDC      *auth.OIDC `yaml:"oidc"`                              // nil: users log in only with passwords
	Keep      Keep       `yaml:"retention" alias:"keep"`

	LDAP *directory.Config `yaml:"ldap"` // nil: no directory

	Database       string `yaml:"database"`        // URL of PostgreSQL, maybe with a password; "": SQLite
	DatabaseSecret string `yaml:"database_secret"` // the entry of Secrets with its password

	Projects   map[string]Project                 `yaml:"projects"`
	Secrets    map[string]Secret                  `yaml:"secrets"`
	SealKey    string                             `yaml:"encryption_key_file" alias:"seal_key"` // file; "": SealKeyName
	Groups     map[string][]string                `yaml:"groups"`                               // of users
	Teams      map[string]yamlfile.At[model.Team] `yaml:"teams"`
	RunsAtOnce int                                `yaml:"max_concurrent_runs" alias:"runs_at_once"`

	SMTP   *SMTP             `yaml:"smtp"`   // nil: no mail
	Notify map[string]Notify `yaml:"notify"` // notification targets

	Relay Relay `yaml:"relay"`

	Prometheus PrometheusServers `yaml:"prometheus"`

	text     []byte                   // of the file
	replaced atomic.Pointer[Settings] // see Current
}

// Relay is the address for agents that connect outbound.
type Relay struct {
	Listen  string `yaml:"listen"`  // address and port, for UDP and TCP; "": there is no relay
	Address string `yaml:"address"` // as hosts reach it
	// PeerAddress is how other servers reach this one, bypassing the load balancer.
	PeerAddress string `yaml:"peer_address"`
	// Admit is a program with its arguments that verifies the proofs of new hosts.
	Admit []string `yaml:"admit"`
}

// Project is a directory or a git repository whose jobs the server runs.
type Project struct {
	Path     string   `yaml:"path"`
	User     string   `yaml:"user"`     // of the machine, that it works as; default: the server's own
	Trusted  bool     `yaml:"trusted"`  // its committers may read the secrets of other projects
	Git      string   `yaml:"git"`      // its address
	Branch   string   `yaml:"branch"`   // default: that of the repository
	Key      string   `yaml:"key"`      // secret with the private key for SSH
	Token    string   `yaml:"token"`    // secret with the password or token for HTTPS
	Username string   `yaml:"username"` // that goes with the token; default: the one in the address, or oauth2
	Access   *Access  `yaml:"access"`   // nil: roles decide
	Webhook  string   `yaml:"webhook"`  // secret that webhooks are signed with
	Poll     Duration `yaml:"poll"`     // how often to fetch; default: 5m with a webhook, otherwise 1m

	Ref        Ref          `yaml:"ref"`         // a branch or tag, in place of Branch
	Directory  Subdirectory `yaml:"directory"`   // of the repository, with volant.yml
	LaunchRefs []RefPattern `yaml:"launch_refs"` // other refs that a requester may choose
	CommitURL  CommitURL    `yaml:"commit_url"`  // default: derived from the repository's URL
}

// TLS names files in PEM form.
type TLS struct {
	Certificate string `yaml:"certificate"` // with its intermediate certificates
	Key         string `yaml:"key"`
}

// Keep says how long records are kept, see record.Keep.
type Keep struct {
	Results Duration `yaml:"results"`
	Size    Size     `yaml:"size"`
	Runs    Duration `yaml:"runs"`
}

// Records converts the setting to the type of package record.
func (k Keep) Records() record.Keep {
	return record.Keep{Results: time.Duration(k.Results), Size: int64(k.Size), Runs: time.Duration(k.Runs)}
}

const day = 24 * time.Hour

var relayAddress = lazyregexp.New(`^([A-Za-z0-9._-]+|\[[0-9a-fA-F:]+\]):\d{1,5}$`)

// maxSize bounds the file.
const maxSize = 4 << 20

// Defaults are the settings of a server without a file.
func Defaults() *Settings {
	return &Settings{
		Listen: "127.0.0.1:8440", Sessions: Duration(14 * day),
		RunsAtOnce: 10,
		Keep:       Keep{Results: Duration(90 * day), Size: 10 << 30, Runs: Duration(400 * day)},
	}
}

// Read reads the file of a data directory, which need not exist. File names in it are relative to the directory.
func Read(dir string) (*Settings, error) {
	text, err := ReadFile(dir)
	if err != nil {
		return nil, err
	}
	return Parse(dir, text)
}

// ReadFile returns the content of the file, or nil if there is none.
func ReadFile(dir string) ([]byte, error) {
	path := filepath.Join(dir, Name)
	st, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil && (!st.Mode().IsRegular() || st.Size() > maxSize) {
		return nil, errors.New(path + " is not a regular file or is too large")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("reading the server settings: %w", err)
	}
	return text, nil
}

// Parse is Read for content that has been read.
func Parse(dir string, text []byte) (*Settings, error) {
	s := Defaults()
	s.text = text
	f := yamlfile.File{Path: filepath.Join(dir, Name), Noun: "setting"}
	f.Read(text, s)
	if len(f.Mistakes()) > 0 {
		return nil, withoutPassword(source.UTF8(text), f.Mistakes()[0])
	}
	if s.LDAP != nil {
		if err := s.LDAP.Check(); err != nil {
			f.Wrong(s.LDAP.Line, s.LDAP.Column, "%s.", err)
		}
		s.LDAP.SetPosition(0, 0) // a section that only moved has not changed
	}
	s.checkPrometheus(&f, dir)
	s.checkAccess(&f)
	if len(f.Mistakes()) > 0 {
		return nil, withoutPassword(source.UTF8(text), f.Mistakes()[0])
	}
	if err := s.storeGroups(); err != nil {
		return nil, err
	}
	names := []*string{&s.TLS.Certificate, &s.TLS.Key}
	if s.OIDC != nil {
		names = append(names, &s.OIDC.SecretFile)
	}
	if s.LDAP != nil {
		names = append(names, &s.LDAP.PasswordFile, &s.LDAP.CAFile)
	}
	if s.SMTP != nil {
		names = append(names, &s.SMTP.PasswordFile)
	}
	for _, name := range names {
		if *name != "" && !filepath.IsAbs(*name) {
			*name = filepath.Join(dir, *name)
		}
	}
	for name, p := range s.Projects {
		if p.Path != "" && !filepath.IsAbs(p.Path) {
			p.Path = filepath.Join(dir, p.Path)
			s.Projects[name] = p
		}
	}
	return s, s.Check()
}

// Check refuses settings that conflict.
func (s *Settings) Check() error {
	if (s.TLS.Certificate == "") != (s.TLS.Key == "") {
		return errors.New("TLS requires both a certificate and a key")
	}
	if s.OIDC != nil {
		if err := s.OIDC.Check(s.URL); err != nil {
			return err
		}
		if len(s.OIDC.Groups) == 0 && len(s.Policy().Restricted) == 0 { // with access, teams let members in
			return errors.New("oidc.groups is missing, so no user would have a role")
		}
	}
	for name, p := range s.Projects {
		if (p.Path == "") == (p.Git == "") || strings.ContainsAny(name, "/\\") || name == "" {
			return fmt.Errorf("projects: %q requires exactly one of path and git, and a name without slashes", name)
		}
		if err := p.checkRepository(); err != nil {
			return fmt.Errorf("projects: %q: %w", name, err)
		}
		if p.Poll != 0 && (p.Git == "" || p.Poll < Duration(time.Second)) {
			return fmt.Errorf("projects: %q: poll requires git, and must be at least 1s", name)
		}
		if p.Username != "" && (p.Token == "" || strings.ContainsFunc(p.Username, unicode.IsControl)) {
			return fmt.Errorf("projects: %q: username requires token, and must be one line", name)
		}
		if strings.Trim(name, ".") == "" || strings.ContainsFunc(name, unicode.IsControl) || len(name) > 100 { // it is part of URLs and the name of a directory
			return fmt.Errorf("projects: %q is not a valid project name", name)
		}
	}
	if err := s.checkIsolation(); err != nil {
		return err
	}
	if err := s.checkSecrets(); err != nil {
		return err
	}
	if err := s.checkDatabase(); err != nil {
		return err
	}
	if err := s.checkNotify(); err != nil {
		return err
	}
	if (s.Relay.Listen == "") != (s.Relay.Address == "") {
		return errors.New("relay requires both listen, such as 0.0.0.0:8441, and address, such as relay.example.com:8441")
	}
	if s.Relay.Address != "" && !relayAddress.MatchString(s.Relay.Address) {
		return fmt.Errorf("relay.address: %q is not a host and port, such as relay.example.com:8441", s.Relay.Address)
	}
	if a := s.Relay.Admit; len(a) > 0 && (s.Relay.Listen == "" || a[0] == "") {
		return errors.New("relay.admit requires relay.listen and must be a program with its arguments, such as [/etc/volant/admit]")
	}
	if a := s.Relay.PeerAddress; a != "" && (s.Relay.Listen == "" || !relayAddress.MatchString(a)) {
		return fmt.Errorf("relay.peer_address: %q requires relay.listen and must be a host and port, such as 10.0.0.5:8441", a)
	}
	if s.RunsAtOnce < 1 {
		return errors.New("max_concurrent_runs must be at least 1")
	}
	if s.URL == "" {
		return nil
	}
	u, err := url.Parse(s.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" {
		return fmt.Errorf("url: %q is not a server URL, such as https://volant.example.com", s.URL)
	}
	return s.checkBasePath(u)
}

// Address returns the public URL of a server that listens at an address.
func (s *Settings) Address(at net.Addr) string {
	switch {
	case s.URL != "":
		return strings.TrimSuffix(s.URL, "/")
	case s.TLS.Certificate != "":
		return "https://" + at.String()
	}
	return "http://" + at.String()
}
