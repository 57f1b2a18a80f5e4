package settings

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/internal/source"
	"volant/internal/suggest"
)

// Prometheus is a server that the gates of rollouts query.
type Prometheus struct {
	URL            string            `yaml:"url"`
	User           string            `yaml:"user"`
	PasswordFile   string            `yaml:"password_file"`
	PasswordSecret string            `yaml:"password_secret"`
	TokenFile      string            `yaml:"token_file"`
	TokenSecret    string            `yaml:"token_secret"`
	Headers        map[string]string `yaml:"headers"`
	CAFile         string            `yaml:"ca_file"`
	Certificate    string            `yaml:"certificate"`
	Key            string            `yaml:"key"`
	Timeout        Duration          `yaml:"timeout"`  // of one query
	Projects       []string          `yaml:"projects"` // that may use it; nil: all
}

// Expand implements yamlfile.Short.
func (p *Prometheus) Expand(scalar *yaml.Node) { p.URL = scalar.Value }

// PrometheusServers has the servers by name. One that is written without a name is called "default".
type PrometheusServers map[string]yamlfile.At[Prometheus]

// ReadYAML implements yamlfile.Reader.
func (s *PrometheusServers) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	keys := yamlfile.Keys(reflect.TypeFor[Prometheus]())
	named := n.Kind == yaml.MappingNode
	for i := 0; named && i < len(n.Content); i += 2 {
		named = !slices.Contains(keys, n.Content[i].Value)
	}
	if named {
		f.ReadNode(n, (*map[string]yamlfile.At[Prometheus])(s), name)
		return
	}
	var only yamlfile.At[Prometheus]
	f.ReadNode(n, &only, name)
	*s = PrometheusServers{"default": only}
}

// PrometheusFor returns the server that a gate of the project names, or without a name the only one
// that the project may use. The error names no server that the project may not use.
func (s *Settings) PrometheusFor(project, name string) (Prometheus, error) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Prometheus)), func(name string) bool {
		allowed := s.Prometheus[name].Value.Projects
		return allowed != nil && !slices.Contains(allowed, project)
	})
	switch {
	case len(names) == 0:
		return Prometheus{}, fmt.Errorf("%s has no prometheus for the project %s", Name, project)
	case name == "" && len(names) > 1:
		return Prometheus{}, fmt.Errorf("the gate must set prometheus to one of %s", strings.Join(names, ", "))
	case name != "" && !slices.Contains(names, name):
		return Prometheus{}, fmt.Errorf("%s has no prometheus %q for the project %s; use one of %s", Name, name, project, strings.Join(names, ", "))
	}
	return s.Prometheus[cmp.Or(name, names[0])].Value, nil
}

// checkPrometheus reports errors to f, applies the defaults, and resolves file names against dir.
func (s *Settings) checkPrometheus(f *yamlfile.File, dir string) {
	projects := slices.Sorted(maps.Keys(s.Projects))
	for _, name := range slices.Sorted(maps.Keys(s.Prometheus)) {
		at := s.Prometheus[name]
		p, key := &at.Value, strings.TrimSuffix("prometheus."+name, ".default")
		if !secretForm.MatchString(name) {
			f.Wrong(at.Line, at.Column, "prometheus: %q is not a valid name. Use letters, digits, dots, - and _.", name)
		}
		p.Timeout = cmp.Or(p.Timeout, Duration(10*time.Second))
		if err := p.check(); err != nil {
			f.Wrong(at.Line, at.Column, "%s: %s.", key, err)
		}
		for _, project := range p.Projects {
			if !slices.Contains(projects, project) {
				f.Wrong(at.Line, at.Column, "%s: the project %q is not defined%s", key, project, cmp.Or(suggest.Meant(project, projects), "."))
			}
		}
		for _, file := range []*string{&p.PasswordFile, &p.TokenFile, &p.CAFile, &p.Certificate, &p.Key} {
			if *file != "" && !filepath.IsAbs(*file) {
				*file = filepath.Join(dir, *file)
			}
		}
		s.Prometheus[name] = at
	}
}

func (p *Prometheus) check() error {
	credentials := slices.DeleteFunc([]string{p.PasswordFile, p.PasswordSecret, p.TokenFile, p.TokenSecret}, func(s string) bool { return s == "" })
	switch u, err := url.Parse(p.URL); {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return errors.New("url must be a URL such as https://prometheus.example.com")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return errors.New("url must not contain credentials, a query or a fragment")
	case len(credentials) > 1:
		return errors.New("set only one of password_file, password_secret, token_file and token_secret")
	case (p.User == "") != (p.PasswordFile+p.PasswordSecret == ""):
		return errors.New("user must be set together with password_file or password_secret")
	case (p.Certificate == "") != (p.Key == ""):
		return errors.New("certificate and key must be set together")
	case u.Scheme != "https" && p.CAFile+p.Certificate != "":
		return errors.New("ca_file and certificate require an https URL")
	case p.Timeout < Duration(time.Second) || p.Timeout > Duration(2*time.Minute):
		return errors.New("timeout must be between 1s and 2m")
	case p.Projects != nil && len(p.Projects) == 0:
		return errors.New("projects is empty; omit it to allow all projects")
	}
	for _, header := range slices.Sorted(maps.Keys(p.Headers)) {
		if !headerForm.MatchString(header) || strings.ContainsFunc(p.Headers[header], unicode.IsControl) {
			return fmt.Errorf("the header %q has an invalid name or value", header)
		}
		if strings.EqualFold(header, "Authorization") {
			return errors.New("use user and password_file, or token_file, instead of the Authorization header")
		}
	}
	if secret := p.PasswordSecret + p.TokenSecret; secret != "" {
		return CheckSecretName(secret)
	}
	return nil
}

// CheckPrometheusFiles reports the first file of prometheus that cannot be used. dir is the data directory.
func (s *Settings) CheckPrometheusFiles(dir string) error {
	f := yamlfile.File{Path: filepath.Join(dir, Name)}
	for _, name := range slices.Sorted(maps.Keys(s.Prometheus)) {
		at := s.Prometheus[name]
		_, err := at.Value.TLSConfig()
		if err == nil {
			_, err = at.Value.FileCredential()
		}
		if err != nil {
			f.Wrong(at.Line, at.Column, "prometheus: %s.", err)
			return f.Mistakes()[0]
		}
	}
	return nil
}

// FileCredential returns the content of password_file or token_file, or "" if neither is set.
func (p *Prometheus) FileCredential() (string, error) {
	file := p.PasswordFile + p.TokenFile
	if file == "" {
		return "", nil
	}
	if st, err := os.Stat(file); err == nil && (!st.Mode().IsRegular() || st.Size() > maxSize) {
		return "", errors.New(file + " is not a regular file or is too large")
	}
	text, err := os.ReadFile(file)
	credential := strings.TrimRight(string(source.UTF8(text)), "\r\n")
	if err == nil && strings.TrimSpace(credential) == "" {
		err = errors.New(file + " is empty")
	}
	return credential, err
}

// TLSConfig reads the certificate files.
func (p *Prometheus) TLSConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if p.CAFile != "" {
		pem, err := os.ReadFile(p.CAFile)
		if err != nil {
			return nil, fmt.Errorf("reading ca_file: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, errors.New("ca_file contains no PEM certificate")
		}
	}
	if p.Certificate != "" {
		pair, err := tls.LoadX509KeyPair(p.Certificate, p.Key)
		if err != nil {
			return nil, fmt.Errorf("reading the client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
