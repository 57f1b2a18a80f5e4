package lockout

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/wire"
)

func (f *fakeHost) putFile(file, content string) {
	f.must(os.MkdirAll(filepath.Dir(f.path(file)), 0o755))
	f.must(os.WriteFile(f.path(file), []byte(content), 0o644))
}

func TestDisarmExaminesPermanentConfigurationOfFirewalld(t *testing.T) {
	const ssh, newPort = `<service name="ssh"/>`, `<port port="2222" protocol="tcp"/>`
	const client, other = `<source address="198.51.100.0/24"/>`, `<source address="192.0.2.0/24"/>`
	const work = "zones/work.xml"
	for name, c := range map[string]struct {
		before, after, file, content, zone, port string
		refused                                  bool
	}{
		"unchanged":            {before: ssh, after: ssh},
		"removed":              {before: ssh, after: newPort + "<!--" + ssh + "-->", refused: true},
		"never admitted":       {after: newPort},
		"range":                {before: ssh, after: `<port port="20-30" protocol="tcp"/>`},
		"UDP":                  {before: ssh, after: `<port port="22" protocol="udp"/>`, refused: true},
		"port moved":           {before: ssh, after: newPort, port: "2222"},
		"moved to closed port": {before: ssh, after: newPort, port: "2200", refused: true},
		"forwarded":            {before: ssh, after: `<forward-port port="2" protocol="tcp" to-port="22"/>`},
		"rule for client":      {before: ssh, after: "<rule>" + client + "<accept/></rule>"},
		"rule for IP set":      {before: ssh, after: `<rule><source ipset="a"/>` + ssh + "<accept/></rule>"},
		"rule for others":      {before: ssh, after: "<rule>" + other + ssh + "<accept/></rule>", refused: true},
		"zone of client":       {before: ssh, file: work, content: `<zone target="ACCEPT">` + client + "</zone>"},
		"zone of others":       {before: ssh, file: work, content: "<zone>" + other + ssh + "</zone>", refused: true},
		"interface moved":      {before: ssh, file: work, content: `<zone><interface name="eth+"/>` + ssh + "</zone>"},
		"new default zone":     {before: ssh, file: "firewalld.conf", content: "DefaultZone=work\n"},
		"unused zone":          {before: ssh, zone: "work"},
		"zone of manager":      {before: ssh, after: ssh, zone: "work", file: work, content: "<zone/>", refused: true},
		"policy":               {before: ssh, file: "policies/a.xml", content: `<policy><egress-zone name="HOST"/>` + ssh + "</policy>"},
		"service redefined":    {before: ssh, after: ssh, file: "services/ssh.xml", content: "<service/>", refused: true},
	} {
		f, port := newFakeHost(t), "22"
		f.runner = func(ctx context.Context, cmd command) ([]byte, error) {
			switch {
			case cmd.args[0] == "firewall-cmd" && name == "unchanged":
				t.Error("expected no firewall-cmd for unchanged files")
			case cmd.args[0] == "firewall-cmd":
				return []byte(cmp.Or(c.zone, "public") + " (active)\n  interfaces: eth0\n"), nil
			case cmd.args[0] == "sshd":
				return []byte("listenaddress 0.0.0.0:" + port), nil
			case slices.Contains(cmd.args, "-nu"):
				return []byte("deploy"), nil
			case slices.Contains(cmd.args, "get"):
				return []byte("198.51.100.5 via 192.0.2.1 dev eth0 uid 0"), nil
			case slices.Contains(cmd.args, "to"):
				return []byte(address), nil
			}
			return f.runProgram(ctx, cmd)
		}
		f.putFile(firewalldDefaults+"services/ssh.xml", `<service><port protocol="tcp" port="22"/></service>`)
		f.putFile(firewalldDefaults+work, "<zone>"+ssh+"</zone>")
		f.putFile(firewalldDir+"zones/public.xml", "<zone>"+c.before+"</zone>")
		f.request(wire.LockoutArm, guardID, "run")

		f.putFile(firewalldDir+"zones/public.xml", "<zone>"+c.after+"</zone>")
		f.putFile(firewalldDir+cmp.Or(c.file, "unrelated"), c.content)
		port = cmp.Or(c.port, port)
		reply := f.request(wire.LockoutDisarm, guardID, "run")
		if reply.Firewall != c.refused || (reply.State == wire.LockoutArmed) != c.refused {
			t.Errorf("%s: expected refused = %t, got %+v", name, c.refused, reply)
		}
	}
}

func TestDisarmWarnsOfFilesThatAreNotLoaded(t *testing.T) {
	for _, c := range []struct {
		file, rules, addresses string
		warns                  bool
	}{
		{"/etc/nftables.conf", goodRule, address, true},
		{"/etc/nftables.conf", badRule, address, true},
		{"/etc/iptables/rules.v4", badRule, address, true},
		{"/etc/iptables/rules.v4", goodRule, address, false},
		{"/etc/ufw/ufw.conf", goodRule, address, true},
		{"/etc/firewalld/zones/unreadable.xml", badRule, address, true},
		{"/etc/netplan/a.yaml", badRule, address, true},
		{"/etc/netplan/a.yaml", goodRule, "", true},
		{"/etc/systemd/system/ssh.socket.d/port.conf", goodRule, address, true},
		{"/etc/systemd/system/sysinit.target.wants/nftables.service", goodRule, address, true},
		{"/etc/network/if-up.d/chrony", goodRule, address, false},
	} {
		f := newFakeHost(t)
		f.request(wire.LockoutArm, guardID, "run")
		f.putFile(c.file, goodRule)
		f.rules, f.addresses = c.rules, c.addresses

		reply := f.request(wire.LockoutDisarm, guardID, "run")
		if reply.State != wire.LockoutDisarmed || strings.Contains(strings.Join(reply.Warnings, ""), c.file) != c.warns {
			t.Errorf("%+v: got %+v", c, reply)
		}
	}
}

func TestLoginNeedsCommonAlgorithms(t *testing.T) {
	l := login{algorithms: map[string][]string{
		"ciphers": {"aes128-ctr", "aes128-gcm@openssh.com"}, "macs": {"hmac-sha2-256"}, "kexalgorithms": {"curve25519-sha256"},
	}}
	for settings, want := range map[string]string{
		"ciphers aes256-cbc":                            "Ciphers",
		"ciphers aes256-cbc,aes128-ctr":                 "",
		"ciphers aes128-ctr\nmacs hmac-md5":             "MACs",
		"ciphers aes128-gcm@openssh.com\nmacs hmac-md5": "",
		"kexalgorithms other":                           "KexAlgorithms",
		"kexalgorithms other\ngssapikeyexchange yes":    "",
		"hostkeyalgorithms ssh-rsa":                     "",
	} {
		if got := strings.Join(l.deniedBy(settings), ","); got != want {
			t.Errorf("%q: expected %q, got %q", settings, want, got)
		}
	}
}

func TestUninstallNeedsAnUnarmedHost(t *testing.T) {
	f := newFakeHost(t)
	for _, op := range []wire.LockoutOp{wire.LockoutArm, wire.LockoutDisarm} {
		_, err := f.serve(t.Context(), wire.LockoutRequest{Op: op, Guard: guardID, Run: "run", Within: duration})
		f.must(err)
		if err := f.checkUnarmed(); (err != nil) != (op == wire.LockoutArm) {
			t.Errorf("after %s: got %v", op, err)
		}
	}
}
