// Package ldaptest starts OpenLDAP or Samba for a test.
package ldaptest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-ldap/ldap/v3"

	"volant/controller/server/auth/directory"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// The bases of users and groups.
const (
	Users  = "ou=people," + suffix
	Groups = "ou=groups," + suffix
)

const (
	program  = "/usr/sbin/slapd"
	suffix   = "dc=example,dc=com"
	rootDN   = "cn=root," + suffix
	bindDN   = "cn=volant," + suffix
	password = "Directory test password 1"
)

// config accepts unauthenticated binds, as Active Directory does, and lets only the bind account read.
const config = `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
moduleload ppolicy
allow bind_anon_dn
TLSCertificateFile "DIR/ca.pem"
TLSCertificateKeyFile "DIR/key.pem"
database mdb
dbnosync
directory "DIR"
suffix "` + suffix + `"
rootdn "` + rootDN + `"
rootpw "` + password + `"
access to attrs=userPassword by anonymous auth
access to * by dn.exact="` + bindDN + `" read by anonymous auth
overlay memberof
overlay ppolicy
`

// Server is a directory on the loopback interface. It stops when the test ends.
type Server struct {
	LDAPS, StartTLS directory.URL

	t        testing.TB
	dir      string
	admin    string // who may change everything
	adminURL string
	command  []string
	cmd      *exec.Cmd
}

// Start starts a directory without users or groups. It skips the test if slapd is not installed.
func Start(t testing.TB) *Server {
	t.Helper()
	if _, err := os.Stat(program); err != nil {
		t.Skip("needs the program slapd")
	}
	s := &Server{
		t: t, dir: t.TempDir(),
		LDAPS: directory.URL("ldaps://" + freeport.Address(t).String()), StartTLS: directory.URL("ldap://" + freeport.Address(t).String()),
	}
	s.admin, s.adminURL = rootDN, string(s.StartTLS)
	// -d keeps it in the foreground; the level none prints only errors.
	s.command = []string{program, "-d", "none", "-f", filepath.Join(s.dir, "slapd.conf"), "-h", fmt.Sprintf("%s %s", s.LDAPS, s.StartTLS)}
	s.writeCredentials()
	s.write("slapd.conf", strings.ReplaceAll(config, "DIR", s.dir))
	t.Cleanup(s.Stop)
	s.Resume()
	s.Add(suffix, map[string][]string{"objectClass": {"dcObject", "organization"}, "o": {"Example"}})
	s.Add(bindDN, map[string][]string{"objectClass": {"organizationalRole", "simpleSecurityObject"}, "userPassword": {password}})
	s.Add(Users, map[string][]string{"objectClass": {"organizationalUnit"}})
	s.Add(Groups, map[string][]string{"objectClass": {"organizationalUnit"}})
	return s
}

func (s *Server) write(name, text string) {
	s.t.Helper()
	s.check(os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

// writeCredentials writes the bind password and the server's certificate, which it returns.
func (s *Server) writeCredentials() tls.Certificate {
	s.t.Helper()
	web := httptest.NewTLSServer(nil) // for its self-signed certificate, which names 127.0.0.1
	web.Close()
	key, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	s.check(err)
	s.write("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})))
	s.write("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	s.write("password", password+"\n")
	return web.TLS.Certificates[0]
}

// Config returns settings for this directory, without roles.
func (s *Server) Config() *directory.Config {
	return &directory.Config{
		URLs: []directory.URL{s.LDAPS}, CAFile: filepath.Join(s.dir, "ca.pem"),
		BindDN: bindDN, PasswordFile: filepath.Join(s.dir, "password"), UserBase: Users,
	}
}

// Stop stops the server and keeps its data.
func (s *Server) Stop() {
	if s.cmd != nil {
		_ = s.cmd.Process.Signal(os.Interrupt) // it may have failed already
		_ = s.cmd.Wait()                       // likewise
		s.cmd = nil
	}
}

// Hide restarts the server with an attribute that the bind account cannot read.
func (s *Server) Hide(attribute string) {
	s.t.Helper()
	s.Stop()
	s.write("slapd.conf", strings.NewReplacer("DIR", s.dir, "access to *", "access to attrs="+attribute+" by * none\naccess to *").Replace(config))
	s.Resume()
}

// Resume starts the server after Stop.
func (s *Server) Resume() {
	s.t.Helper()
	cmd := exec.Command(s.command[0], s.command[1:]...)
	cmd.Stderr = s.t.Output()
	s.check(cmd.Start())
	s.cmd = cmd
	var err error
	if !testwait.Poll(testwait.Timeout, func() bool {
		err = s.asRoot(func(*ldap.Conn) error { return nil })
		return err == nil
	}) {
		s.t.Fatalf("starting %v: %v", s.command, err)
	}
}

func (s *Server) asRoot(do func(*ldap.Conn) error) error {
	conn, err := ldap.DialURL(s.adminURL)
	if err != nil {
		return err
	}
	defer conn.Close() //nolint:errcheck // every request was answered
	conn.SetTimeout(testwait.Timeout)
	if err := conn.Bind(s.admin, password); err != nil {
		return err
	}
	return do(conn)
}

func (s *Server) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// Do calls do with a connection that may change everything.
func (s *Server) Do(do func(*ldap.Conn) error) {
	s.t.Helper()
	s.check(s.asRoot(do))
}

// Add adds an entry.
func (s *Server) Add(dn string, attributes map[string][]string) {
	s.t.Helper()
	request := ldap.NewAddRequest(dn, nil)
	for name, values := range attributes {
		request.Attribute(name, values)
	}
	s.Do(func(c *ldap.Conn) error { return c.Add(request) })
}

// Set replaces the values of an attribute.
func (s *Server) Set(dn, attribute string, values ...string) {
	s.t.Helper()
	request := ldap.NewModifyRequest(dn, nil)
	request.Replace(attribute, values)
	s.Do(func(c *ldap.Conn) error { return c.Modify(request) })
}

// Delete deletes an entry.
func (s *Server) Delete(dn string) {
	s.t.Helper()
	s.Do(func(c *ldap.Conn) error { return c.Del(ldap.NewDelRequest(dn, nil)) })
}

// AddUser adds a user and returns the distinguished name, which has characters that filters must escape.
func (s *Server) AddUser(name, password string) string {
	s.t.Helper()
	dn := "cn=" + ldap.EscapeDN(name+" (staff, *)") + "," + Users
	s.Add(dn, map[string][]string{"objectClass": {"inetOrgPerson"}, "uid": {name}, "sn": {name}, "userPassword": {password}})
	return dn
}

// AddGroup adds a group with at least one member, and returns its distinguished name.
func (s *Server) AddGroup(name string, members ...string) string {
	s.t.Helper()
	dn := "cn=" + ldap.EscapeDN(name) + "," + Groups
	s.Add(dn, map[string][]string{"objectClass": {"groupOfNames"}, "member": members})
	return dn
}
