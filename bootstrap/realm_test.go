package bootstrap

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// realmCase is like keywordCase, for a row that needs the servers of testdata/realm.sh.
type realmCase struct {
	set, with string
	system    bool   // set goes into the system's ssh_config
	show      string // a command for the host, whose output shows the effect; "": how the login was made
	after     string // a local command, whose output shows the effect
}

const (
	byTicket    = "GSSAPIAuthentication yes"
	byExchange  = "GSSAPIKeyExchange yes"
	byHost      = "HostbasedAuthentication yes"
	shortName   = "CanonicalizeHostname yes\nHostName web"
	noKnownHost = "UserKnownHostsFile /dev/null"
	showDevices = "ip -o link show type tun | awk '{ print $2 }' | sort"
	// showRenewal renews the user's ticket, and waits for the delegated one to follow. ssh looks
	// for a new ticket every ten seconds, when something arrives.
	showRenewal = `old=$(cksum < ${KRB5CCNAME#FILE:}); KRB5_CONFIG=/srv/krb5.conf kinit -k -t /srv/keytab -l 2h -c DIR:/srv/tickets root
seconds=12; grep -q Renewal /srv/config && seconds=60
for i in $(seq $seconds); do sleep 1; echo >&2; [ "$old" = "$(cksum < ${KRB5CCNAME#FILE:})" ] || { echo renewed; break; }; done`
)

var realmCases = []realmCase{
	{set: "CanonicalDomains a.test", with: shortName},
	{set: "CanonicalizePermittedCNAMEs *.a.test:*.b.test", with: "CanonicalDomains a.test\n" + shortName + "\nMatch canonical host real.b.test\n" + byTicket},
	{set: "ConnectionAttempts 3", with: "Port 23", after: "nstat -z TcpAttemptFails | awk '/^Tcp/ { print $2 }'"},
	{set: "VerifyHostKeyDNS yes", with: noKnownHost},
	{set: "UpdateHostKeys yes", show: "sleep 1", after: "cut -d' ' -f2 /srv/known"},

	{set: "Tag blue", with: "Match tagged blue\n" + byTicket}, // Debian 12's ssh lacks it

	{set: byTicket},
	{set: byExchange},
	{set: "GSSAPIClientIdentity other@LAB.TEST", with: byTicket},
	{set: "GSSAPIDelegateCredentials yes", with: byTicket, show: "klist | grep principal:"},
	{set: "GSSAPIKexAlgorithms gss-group1-sha1-", with: byExchange},
	{set: "GSSAPIRenewalForcesRekey yes", with: byExchange + "\nGSSAPIDelegateCredentials yes", show: showRenewal},
	{set: "GSSAPIServerIdentity real.b.test", with: byTicket + "\nHostName 127.0.0.1"},
	{set: "GSSAPITrustDns yes", with: byTicket + "\nHostName 127.0.0.2"},

	{set: "EnableSSHKeysign no", system: true, with: byHost},
	{set: byHost},
	{set: "HostbasedAcceptedAlgorithms ecdsa-sha2-nistp256", with: byHost},
	{set: "KbdInteractiveDevices bsdauth", with: "PubkeyAuthentication no"},
	{set: "PKCS11Provider /usr/lib/softhsm/libsofthsm2.so"},

	{set: "Tunnel ethernet", show: showDevices},
	{set: "TunnelDevice 5:7", with: "Tunnel point-to-point", show: showDevices},
}

const realmConfig = `Match all
HostName real.b.test
HostKeyAlias real.b.test
User root
IdentityFile /srv/key
UserKnownHostsFile /srv/known
GlobalKnownHostsFile none
StrictHostKeyChecking yes
`

// TestKeywordsActAsInSSHOnAHost is TestKeywordsActAsInSSH for realmCases. It runs itself on a lab
// host, whose accounts and system files it may change.
func TestKeywordsActAsInSSHOnAHost(t *testing.T) {
	testneed.SystemTier(t)
	if os.Getenv("VOLANT_TEST_CHILD") != "" {
		compareInRealm(t)
		return
	}
	t.Parallel()
	l := newLab(t, "systemd", 1)
	l.exec("h1", "apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends krb5-kdc krb5-admin-server softhsm2")
	for target, source := range map[string]string{"test": "/proc/self/exe", "realm.sh": "testdata/realm.sh"} {
		data, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), l.tool, "exec", "--dir", l.dir, "h1", "install /dev/stdin /opt/"+target)
		cmd.Stdin = bytes.NewReader(data)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("copying %s: %v\n%s", source, err, out)
		}
	}
	out := l.exec("h1", "VOLANT_SYSTEMD_LAB=1 VOLANT_TEST_CHILD=1 unshare --net --pid --fork --mount-proc /opt/realm.sh /opt/test -test.v -test.run="+t.Name())
	if passed := strings.Count(out, "--- PASS: "+t.Name()+"/"); passed != len(realmCases) {
		t.Errorf("expected %d cases to pass, got %d:\n%s", len(realmCases), passed, out)
	}
}

func compareInRealm(t *testing.T) {
	t.Helper()
	serveFingerprint(t, signerOf(t, "/srv/ed25519").PublicKey().Marshal())
	for _, c := range realmCases {
		t.Run(rowOf(c.set), func(t *testing.T) {
			without := c
			without.set = ""
			want := c.observe(t, showBySSH)
			if without.observe(t, showBySSH) == want {
				t.Fatalf("expected %q to make a difference to ssh, got both times: %s", c.set, want)
			}
			t.Log(want)
			if got := c.observe(t, showByDial); got != want {
				t.Errorf("expected what ssh does:\n%s\ngot:\n%s", want, got)
			}
		})
	}

	// The session that holds the forwards is as silent as the command that ssh ends here.
	idle := realmCase{set: "ChannelTimeout global=2s", with: "Tunnel ethernet", show: "echo; sleep 6; " + showDevices}
	if got := idle.observe(t, showBySSH); strings.Contains(got, "tap") {
		t.Errorf("expected ssh to end a silent command, got %s", got)
	}
	if got := idle.observe(t, showByDial); !strings.Contains(got, "tap") {
		t.Errorf("expected the tunnel to outlast ChannelTimeout, got %s", got)
	}
}

// observe logs in, and describes the effect.
func (c realmCase) observe(t *testing.T, show func(context.Context, Options, string) (string, error)) string {
	t.Helper()
	own, system := c.set, ""
	if c.system {
		own, system = "", c.set
	}
	if err := errors.Join(
		os.WriteFile("/srv/config", []byte(own+"\n"+c.with+"\n"+realmConfig), 0o600),
		os.WriteFile("/etc/ssh/ssh_config", []byte(system+"\nEnableSSHKeysign yes\n"), 0o600),
		os.WriteFile("/srv/known", []byte("real.b.test "+public(signerOf(t, "/srv/ed25519"))+"\n"), 0o600),
		os.WriteFile("/srv/askpass", []byte("#!/bin/sh\necho right\n"), 0o700), //nolint:gosec // it is a program
	); err != nil {
		t.Fatal(err)
	}
	local := func(command string) string {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", command).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return string(out)
	}
	testwait.Until(t, "the end of the last tunnel", func() bool { return local(showDevices) == "" })
	local("nstat -n && kinit -k -l 1h root")

	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	o := Options{
		Host: "web", Password: "right", Askpass: os.Args[0], Kerberos: true, HomeDir: accountHome(), LocalUser: "root",
		Timeout: testwait.Timeout, SSHArgs: "-F /srv/config", Getenv: os.LookupEnv, Shared: new(Shared),
		Ask: func(context.Context, string) (string, error) { return "right", nil }, // the token's PIN
	}
	shown, err := show(ctx, o, cmp.Or(c.show, "cut -c-110 $SSH_USER_AUTH"))
	if err != nil {
		t.Log(err)
	}
	return fmt.Sprintf("success %t, on the host %q, afterward %q", err == nil, shown, local(c.after))
}

// showBySSH uses a master as ansible-core does. Without one, a tunnel would keep ssh from ending.
func showBySSH(ctx context.Context, o Options, command string) (string, error) {
	args := append(strings.Fields("ssh -o ControlMaster=auto -o ControlPersist=60 -S /srv/master "+o.SSHArgs), o.Host)
	cmd := inSession(ctx, slices.Concat(args, []string{command + "; :"}))
	cmd.Env = append(os.Environ(), "SSH_ASKPASS=/srv/askpass", "SSH_ASKPASS_REQUIRE=force")
	out, err := cmd.Output()
	_ = inSession(ctx, slices.Concat(args, []string{"-O", "exit"})).Run() // a failed login leaves none
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("ssh: %w: %s", err, exit.Stderr)
	}
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return "", err
	}
	return string(out), nil
}

// showByDial makes the connections that a run makes.
func showByDial(ctx context.Context, o Options, command string) (shown string, err error) {
	client, err := Dial(ctx, o)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	if o.Shared.Extras(ctx, o).Ports != nil {
		ports, err := HoldPorts(ctx, o)
		if err != nil {
			return "", err
		}
		defer ports.Close() //nolint:errcheck // the next case waits for the devices to go
	}
	out, err := client.Run(ctx, command, nil)
	return string(out.Stdout), err
}

// serveFingerprint is a validating name server that has only the SSHFP record of an Ed25519 key.
func serveFingerprint(t *testing.T, key []byte) {
	t.Helper()
	const sshfp = dnsmessage.Type(44)
	server, err := net.ListenPacket("udp", "127.0.0.1:53")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	digest := sha256.Sum256(key)
	go func() { // ends with the socket
		for packet := make([]byte, 1500); ; {
			n, client, err := server.ReadFrom(packet)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
				continue
			}
			m.Response, m.RecursionAvailable, m.AuthenticData, m.Additionals = true, true, true, nil
			if q := m.Questions[0]; q.Type == sshfp {
				m.Answers = []dnsmessage.Resource{{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
					Body:   &dnsmessage.UnknownResource{Type: sshfp, Data: append([]byte{4, 2}, digest[:]...)},
				}}
			}
			if answer, err := m.Pack(); err == nil {
				_, _ = server.WriteTo(answer, client)
			}
		}
	}()
}
