package bootstrap

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"

	"golang.org/x/crypto/ssh"
)

// sshWithKex returns an ssh program whose -G always prints the given key exchanges, and a file
// that grows by one byte each time it runs.
func sshWithKex(t *testing.T, list string) (program, calls string) {
	t.Helper()
	dir := t.TempDir()
	program, calls = filepath.Join(dir, "ssh"), filepath.Join(dir, "calls")
	script := "#!/bin/sh\necho >>" + calls + "\nssh \"$@\" | sed 's/^kexalgorithms .*/kexalgorithms " + list + "/'\n"
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	return program, calls
}

// negotiatedKex logs in with the built-in client and returns the key exchange that was used.
func negotiatedKex(t *testing.T, o Options) string {
	t.Helper()
	o.SSH = SSHNative
	return dial(t, o).ssh.(native).c.Conn.(ssh.AlgorithmsConnMetadata).Algorithms().KeyExchange
}

func TestMLKEMIsAddedOnlyToDefaultKeyExchanges(t *testing.T) {
	testneed.Programs(t, "ssh")
	const (
		mlkem, x25519, p256 = ssh.KeyExchangeMLKEM768X25519, ssh.KeyExchangeCurve25519, ssh.KeyExchangeECDHP256
		openSSH92           = "sntrup761x25519-sha512," + x25519 + "," + p256
		configured          = "KexAlgorithms " + x25519 + "\n"
	)
	key := filepath.Join(t.TempDir(), "key")
	writeKey(t, key, "")
	user := signerOf(t, key).PublicKey()
	s := serveLogins(t, user, "ED", func(c *ssh.ServerConfig) { c.KeyExchanges = []string{p256, x25519, mlkem} })
	// Where a case sets KexAlgorithms, ssh -G prints the same list as by default: only the
	// setting itself can make the difference.
	for name, tc := range map[string]struct{ list, config, args, want string }{
		"default":                        {want: mlkem},
		"default of OpenSSH 9.9":         {list: "sntrup761x25519-sha512," + mlkem + "," + x25519, want: mlkem},
		"default without X25519":         {list: p256, want: p256},
		"set for another host":           {config: "Host other\n" + configured, want: mlkem},
		"unrelated Match exec":           {config: "Match exec true\nCompression yes\n", want: mlkem},
		"set in a file":                  {config: configured, want: x25519},
		"set by an argument":             {args: "-o KexAlgorithms=" + x25519, want: x25519},
		"appended":                       {config: "KexAlgorithms +" + p256, want: x25519},
		"removed":                        {config: "KexAlgorithms -" + ssh.KeyExchangeECDHP521, want: x25519},
		"prepended":                      {config: "KexAlgorithms ^" + x25519, want: x25519},
		"set by a crypto policy":         {config: "Match final all\nInclude DIR/policy\n", want: x25519},
		"set below Match exec":           {config: "Match exec true\n" + configured, want: x25519},
		"set for the resolved host name": {config: "Host 127.0.0.1\n" + configured + "Match final all\n", want: x25519},
		"may be set for a canonical name": {
			config: "CanonicalizeHostname yes\nHost *.example\n" + configured, want: x25519,
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for file, text := range map[string]string{"policy": configured, "config": "HostName 127.0.0.1\n" + tc.config} {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			o := forServer(t, s, key)
			o.Executable, _ = sshWithKex(t, cmp.Or(tc.list, openSSH92))
			o.Host, o.CommonArgs = "web", strings.Replace(o.CommonArgs, "-F none", "-F "+dir+"/config "+tc.args, 1)
			if got := negotiatedKex(t, o); got != tc.want {
				t.Errorf("negotiated %s, expected %s", got, tc.want)
			}
		})
	}
	t.Run("one ssh process for all hosts", func(t *testing.T) {
		program, calls := sshWithKex(t, openSSH92)
		o := forServer(t, s, key)
		o.Executable, o.Shared, o.ExtraArgs = program, new(Shared), "-o HostName=127.0.0.1"
		for _, o.Host = range []string{"web1", "web2", "web3"} {
			if got := negotiatedKex(t, o); got != mlkem {
				t.Errorf("%s: negotiated %s, expected %s", o.Host, got, mlkem)
			}
		}
		if b, err := os.ReadFile(calls); err != nil || len(b) != 1 {
			t.Errorf("ssh ran %d times, expected once: %v", len(b), err)
		}
	})
	t.Run("no ssh program", func(t *testing.T) {
		o := forServer(t, s, key)
		o.HomeDir = t.TempDir() // ssh is not asked about a foreign home
		if got := negotiatedKex(t, o); got != mlkem {
			t.Errorf("negotiated %s, expected %s", got, mlkem)
		}
	})
	t.Run("host without ML-KEM", func(t *testing.T) {
		old := serveLogins(t, user, "ED", func(c *ssh.ServerConfig) { c.KeyExchanges = []string{p256, x25519} })
		o := forServer(t, old, key)
		o.Executable, _ = sshWithKex(t, openSSH92)
		if got := negotiatedKex(t, o); got != x25519 {
			t.Errorf("negotiated %s, expected %s", got, x25519)
		}
	})
}
