package directory

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/go-ldap/ldap/v3"
)

const (
	connectTimeout = 5 * time.Second // for each server, until it is ready for searches
	requestTimeout = 10 * time.Second
)

// Conn is a connection that is bound to the bind account.
type Conn struct {
	config *Config
	ldap   *ldap.Conn
	stop   func() bool

	activeDirectory bool
}

// Connect returns a connection to the first server that accepts the bind account. It is
// interrupted when ctx ends. The caller closes it.
func (c *Config) Connect(ctx context.Context) (*Conn, error) {
	password, roots, err := c.readFiles() // each time, so that they can be replaced
	if err != nil {
		return nil, err
	}
	var failures error
	for _, address := range c.URLs {
		conn, err := c.connect(ctx, address, password, roots)
		if err == nil {
			return conn, nil
		}
		failures = errors.Join(failures, fmt.Errorf("connecting to %s: %w", address, err))
	}
	return nil, failures
}

func (c *Config) connect(ctx context.Context, address URL, password string, roots *x509.CertPool) (*Conn, error) {
	u, err := url.Parse(string(address))
	if err != nil {
		return nil, err
	}
	setup, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	tcp, err := new(net.Dialer).DialContext(setup, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme])))
	if err != nil {
		return nil, err
	}
	interrupt := func() { _ = tcp.Close() } // the pending request reports it
	defer context.AfterFunc(setup, interrupt)()
	config := &tls.Config{ServerName: u.Hostname(), RootCAs: roots, MinVersion: tls.VersionTLS12}
	stream, startTLS := tcp, u.Scheme != "ldaps"
	if !startTLS {
		secured := tls.Client(tcp, config)
		if err := secured.HandshakeContext(setup); err != nil {
			interrupt()
			return nil, err
		}
		stream = secured
	}
	conn := &Conn{config: c, ldap: ldap.NewConn(stream, !startTLS), stop: context.AfterFunc(ctx, interrupt)}
	conn.ldap.SetTimeout(requestTimeout)
	conn.ldap.Start() // its goroutines end with Close
	if startTLS {
		if err := conn.ldap.StartTLS(config); err != nil {
			conn.Close()
			return nil, fmt.Errorf("starting TLS: %w", cmp.Or(setup.Err(), err))
		}
	}
	if err := conn.ldap.Bind(c.BindDN, password); err != nil {
		conn.Close()
		return nil, fmt.Errorf("binding as %s: %w", c.BindDN, cmp.Or(setup.Err(), err))
	}
	if conn.activeDirectory, err = conn.isActiveDirectory(); Unavailable(err) { // other servers may hide their root entry
		conn.Close()
		return nil, fmt.Errorf("reading the root entry: %w", cmp.Or(setup.Err(), err))
	}
	return conn, nil
}

// isActiveDirectory reports whether the server is a domain controller, of Windows or of Samba.
func (c *Conn) isActiveDirectory() (bool, error) {
	const attribute, capability = "supportedCapabilities", "1.2.840.113556.1.4.800"
	result, err := c.ldap.Search(&ldap.SearchRequest{Filter: "(objectClass=*)", Attributes: []string{attribute}, SizeLimit: 1, EnforceSizeLimit: true})
	if err != nil || len(result.Entries) == 0 {
		return false, err
	}
	return slices.Contains(result.Entries[0].GetEqualFoldAttributeValues(attribute), capability), nil
}

// Close closes the connection.
func (c *Conn) Close() {
	c.stop()
	_ = c.ldap.Close() // nothing was written to the directory
}

// Unavailable reports whether an error concerns the connection or the server, so that further
// requests would fail too.
func Unavailable(err error) bool {
	if err == nil || errors.Is(err, ErrHiddenLock) || errors.As(err, new(Refusal)) || errors.As(err, new(Unreadable)) {
		return false
	}
	e, ok := errors.AsType[*ldap.Error](err)
	return !ok || e.ResultCode >= ldap.ErrorNetwork || e.ResultCode == ldap.LDAPResultBusy || e.ResultCode == ldap.LDAPResultUnavailable
}
