package ldaptest

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"volant/controller/server/auth/directory"
	"volant/internal/testkit/testneed"
)

// StartSamba starts an Active Directory domain without users or groups below Users and Groups. It needs root.
//
// Samba's ports are fixed, so it runs without a network, and the test serves its Unix socket over TLS.
func StartSamba(t testing.TB) *Server {
	t.Helper()
	testneed.Programs(t, "samba", "samba-tool", "unshare")
	dir, err := os.MkdirTemp("", "samba") //nolint:usetesting // t.TempDir is too long for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{t: t, dir: dir, admin: "Administrator@example.com", adminURL: "ldapi://" + dir + "/private/ldapi"}
	t.Cleanup(func() { s.check(os.RemoveAll(dir)) })
	s.write("empty.conf", "")
	provision := exec.CommandContext(t.Context(), "unshare", "--net", "samba-tool", "domain", "provision", "--configfile="+dir+"/empty.conf",
		"--targetdir="+dir, "--realm=EXAMPLE.COM", "--domain=EXAMPLE", "--host-name=dc1", "--dns-backend=NONE", "--adminpass="+password,
		"--option=vfs objects=dfs_samba4 acl_xattr xattr_tdb") // which works on any file system
	if out, err := provision.CombinedOutput(); err != nil {
		t.Fatalf("provisioning Samba: %v\n%s", err, out)
	}
	s.command = []string{
		"unshare", "--net", "samba", "--interactive", "--model=single", "--configfile=" + dir + "/etc/smb.conf", "--log-basename=" + dir,
		"--option=server services=ldap", "--option=tls enabled=no", "--option=ldap server require strong auth=no",
		"--option=pid directory=" + dir, "--option=ncalrpc dir=" + dir + "/ncalrpc",
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{s.writeCredentials()}, MinVersion: tls.VersionTLS12})
	s.check(err)
	t.Cleanup(func() { s.check(listener.Close()) })
	go forward(listener, filepath.Join(dir, "private", "ldapi"))
	s.LDAPS = directory.URL("ldaps://" + listener.Addr().String())
	t.Cleanup(s.Stop)
	s.Resume()
	s.Add(Users, map[string][]string{"objectClass": {"organizationalUnit"}})
	s.Add(Groups, map[string][]string{"objectClass": {"organizationalUnit"}})
	s.AddAccount("volant", suffix, password)
	return s
}

// forward connects clients to a Unix socket until the listener is closed. A connection ends with its client.
func forward(listener net.Listener, socket string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("unix", socket)
		if err != nil {
			_ = client.Close() // the client reports it
			continue
		}
		relay := func(to, from net.Conn) {
			_, _ = io.Copy(to, from) // likewise
			_ = to.Close()
		}
		go relay(client, server)
		go relay(server, client)
	}
}

// AddAccount adds an enabled user to Samba, and returns the distinguished name.
func (s *Server) AddAccount(name, parent, password string) string {
	s.t.Helper()
	var encoded []byte // UTF-16 of ASCII
	for _, c := range []byte(`"` + password + `"`) {
		encoded = append(encoded, c, 0)
	}
	dn := "cn=" + name + "," + parent
	s.Add(dn, map[string][]string{"objectClass": {"user"}, "sAMAccountName": {name}, "unicodePwd": {string(encoded)}, "userAccountControl": {"512"}})
	return dn
}

// Tool runs samba-tool on Samba's database.
func (s *Server) Tool(args ...string) {
	s.t.Helper()
	args = append(args, "--configfile="+s.dir+"/etc/smb.conf", "--URL="+s.dir+"/private/sam.ldb")
	if out, err := exec.CommandContext(s.t.Context(), "samba-tool", args...).CombinedOutput(); err != nil {
		s.t.Fatalf("samba-tool %v: %v\n%s", args, err, out)
	}
}
