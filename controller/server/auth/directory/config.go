// Package directory looks up users and checks their passwords in an LDAP directory, such as
// OpenLDAP or Active Directory. Every connection uses TLS and verifies the certificate.
//
// A [Refusal] means that the directory denies a user access. Other errors leave that unknown, so
// callers can tell an outage from a disabled account.
//
// Package settings reads the [Config] from server.yml, and auth keeps the accounts and sessions.
package directory

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/go-ldap/ldap/v3"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/internal/lazyregexp"
	"volant/internal/source"
)

// Config is the section ldap of server.yml. docs/reference/server-yml.md explains the keys.
type Config struct {
	URLs          []URL                 `yaml:"url"`
	CAFile        string                `yaml:"ca_file"`
	BindDN        string                `yaml:"bind_dn"` // Active Directory also accepts user@domain
	PasswordFile  string                `yaml:"bind_password_file"`
	UserBase      DN                    `yaml:"user_base"`
	UserFilter    Filter                `yaml:"user_filter"`
	NameAttribute Attribute             `yaml:"name_attribute"`
	IDAttribute   Attribute             `yaml:"id_attribute"`
	GroupBase     DN                    `yaml:"group_base"` // "": groups are read from memberOf
	GroupFilter   Filter                `yaml:"group_filter"`
	Groups        map[string]model.Role `yaml:"groups"`
	Refresh       yamlfile.Duration     `yaml:"refresh"`

	Line, Column int // of the section
}

// SetPosition implements yamlfile.Placed.
func (c *Config) SetPosition(line, column int) { c.Line, c.Column = line, column }

// Interval returns how often users are looked up again.
func (c *Config) Interval() time.Duration { return cmp.Or(time.Duration(c.Refresh), 5*time.Minute) }

// Role returns the highest role that the groups give, or "".
func (c *Config) Role(groups []string) model.Role {
	role := c.Groups["*"]
	for entry, r := range c.Groups {
		if r.May(role) && slices.ContainsFunc(groups, func(group string) bool { return model.IsLDAPGroup(entry, group) }) {
			role = r
		}
	}
	return role
}

// maxURLs lets a login try every server within its time limit.
const maxURLs = 5

// Check reports missing keys, and keys that contradict each other.
func (c *Config) Check() error {
	switch {
	case len(c.URLs) == 0 || len(c.URLs) > maxURLs:
		return fmt.Errorf("ldap.url requires 1 to %d addresses", maxURLs)
	case c.BindDN == "" || c.PasswordFile == "":
		return errors.New("ldap.bind_dn and ldap.bind_password_file are required")
	case c.UserBase == "":
		return errors.New("ldap.user_base is required")
	case c.UserFilter.hasPlaceholder():
		return errors.New("ldap.user_filter cannot contain a placeholder: the login name is matched against ldap.name_attribute")
	case c.GroupFilter != "" && c.GroupBase == "":
		return errors.New("ldap.group_filter requires ldap.group_base")
	case c.GroupFilter != "" && !c.GroupFilter.hasPlaceholder():
		return errors.New("ldap.group_filter must contain {dn} or {name}; otherwise every user is in every group")
	case c.Interval() < time.Second || c.Interval() > 24*time.Hour:
		return errors.New("ldap.refresh must be between 1s and 1d")
	}
	for _, group := range slices.Sorted(maps.Keys(c.Groups)) {
		if _, err := ldap.ParseDN(group); group == "" || err != nil && strings.Contains(group, "=") {
			return fmt.Errorf("ldap.groups: %q is not a group name or a distinguished name", group)
		}
		if role := c.Groups[group]; !role.Valid() {
			return fmt.Errorf("ldap.groups.%s: %q is not one of the roles %v", group, role, model.Roles)
		}
	}
	return nil
}

// CheckFiles reports whether the password and the certificates can be read.
func (c *Config) CheckFiles() error {
	_, _, err := c.readFiles()
	return err
}

// readFiles returns the bind password and the trusted authorities; nil stands for the system's.
func (c *Config) readFiles() (password string, roots *x509.CertPool, err error) {
	text, err := os.ReadFile(c.PasswordFile)
	if err != nil {
		return "", nil, fmt.Errorf("reading ldap.bind_password_file: %w", err)
	}
	if password = strings.TrimRight(string(source.UTF8(text)), "\r\n"); password == "" {
		return "", nil, fmt.Errorf("ldap.bind_password_file: %s is empty", c.PasswordFile)
	}
	if c.CAFile == "" {
		return password, nil, nil
	}
	if text, err = os.ReadFile(c.CAFile); err != nil {
		return "", nil, fmt.Errorf("reading ldap.ca_file: %w", err)
	}
	if roots = x509.NewCertPool(); !roots.AppendCertsFromPEM(text) {
		return "", nil, fmt.Errorf("ldap.ca_file: %s contains no PEM certificate", c.CAFile)
	}
	return password, roots, nil
}

// URL is the address of a server: ldaps://host, or ldap://host for StartTLS.
type URL string

// UnmarshalText implements encoding.TextUnmarshaler.
func (u *URL) UnmarshalText(text []byte) error {
	p, err := url.Parse(string(text))
	if err != nil || ports[p.Scheme] == "" || p.Hostname() == "" || strings.TrimSuffix(string(text), "/") != p.Scheme+"://"+p.Host {
		return errors.New("expected ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS") // the text may hold a password
	}
	*u = URL(text)
	return nil
}

var ports = map[string]string{"ldap": ldap.DefaultLdapPort, "ldaps": ldap.DefaultLdapsPort}

// DN is a distinguished name.
type DN string

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *DN) UnmarshalText(text []byte) error {
	if dn, err := ldap.ParseDN(string(text)); err != nil || len(dn.RDNs) == 0 {
		return fmt.Errorf("%q is not a distinguished name, such as ou=people,dc=example,dc=com", text)
	}
	*d = DN(text)
	return nil
}

// Filter is a search filter, which may contain {dn} and {name}.
type Filter string

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *Filter) UnmarshalText(text []byte) error {
	*f = Filter(strings.TrimSpace(string(text)))
	if _, err := ldap.CompileFilter(string(*f)); err != nil {
		return fmt.Errorf("%q is not a search filter, such as (objectClass=person)", text)
	}
	return nil
}

func (f Filter) hasPlaceholder() bool { return f.expand("", "") != string(f) }

func (f Filter) expand(dn, name string) string {
	return strings.NewReplacer("{dn}", ldap.EscapeFilter(dn), "{name}", ldap.EscapeFilter(name)).Replace(string(f))
}

// Attribute is the name of an attribute.
type Attribute string

var attributeForm = lazyregexp.New(`^[A-Za-z][A-Za-z0-9-]*$`)

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Attribute) UnmarshalText(text []byte) error {
	if !attributeForm.Match(text) {
		return fmt.Errorf("%q is not the name of an attribute", text)
	}
	*a = Attribute(text)
	return nil
}
