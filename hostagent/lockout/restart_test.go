package lockout

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/wire"
)

func TestDisarmRequiresThatSSHDCanStartAgain(t *testing.T) {
	type sshd struct{ test, enabled error }
	failed := error(&exec.ExitError{})
	for _, c := range []struct {
		name          string
		connection    string
		op            wire.LockoutOp
		before, after sshd
		refusal       string
	}{
		{"unchanged", sshConnection, wire.LockoutDisarm, sshd{}, sshd{}, ""},
		{"invalid", sshConnection, wire.LockoutDisarm, sshd{}, sshd{test: failed}, "configuration is invalid"},
		{"no answer", sshConnection, wire.LockoutDisarm, sshd{}, sshd{test: context.DeadlineExceeded}, "could not be tested"},
		{"disabled", sshConnection, wire.LockoutDisarm, sshd{}, sshd{enabled: failed}, "no longer enabled"},
		{"invalid and disabled before", sshConnection, wire.LockoutDisarm, sshd{failed, failed}, sshd{failed, failed}, ""},
		{"replaced by another server", sshConnection, wire.LockoutDisarm, sshd{}, sshd{errNotInstalled, failed}, ""},
		{"no runtime directory", sshConnection, wire.LockoutDisarm, sshd{}, sshd{test: errors.New("Missing privilege separation directory: /run/sshd")}, ""},
		{"outbound agent", "", wire.LockoutDisarm, sshd{}, sshd{failed, failed}, ""},
		{"kept on request", sshConnection, wire.LockoutKeep, sshd{}, sshd{failed, failed}, ""},
	} {
		f, now := newFakeHost(t), c.before
		f.runner = func(ctx context.Context, cmd command) ([]byte, error) {
			switch line := strings.Join(cmd.args, " "); {
			case line == "sshd -t":
				return nil, now.test
			case strings.HasPrefix(line, "systemctl is-enabled"):
				return nil, now.enabled
			}
			return f.runProgram(ctx, cmd)
		}
		r := wire.LockoutRequest{Op: wire.LockoutArm, Guard: guardID, Run: "run", Within: duration, Connection: c.connection}
		_, err := f.serve(t.Context(), r)
		f.must(err)

		now, r.Op = c.after, c.op
		reply, err := f.serve(t.Context(), r)
		f.must(err)
		_, err = f.load(guardID)
		armed, wantArmed := err == nil, c.refusal != ""
		if armed != wantArmed || reply.CannotRestart != wantArmed || !strings.Contains(reply.Error, c.refusal) {
			t.Errorf("%s: armed is %v with the reply %+v, want %v and the refusal %q", c.name, armed, reply, wantArmed, c.refusal)
		}
	}
}

func TestDisarmExaminesTheUnitArgumentsAndAddressesOfSSHD(t *testing.T) {
	const variables, dropIn = "/etc/default/ssh", "/etc/systemd/system/ssh.service.d/new.conf"
	const usual = "0.0.0.0:22"
	for _, c := range []struct{ file, content, listens, analysis, refusal string }{
		{variables, `OPTS="-o 'Bogus 1'"`, usual, "", "configuration is invalid"},
		{variables, `OPTS=-o "Bogus 1"`, usual, "", "configuration is invalid"},
		{variables, "OPTS=-4\n#OPTS=-o 'Bogus 1'", usual, "", ""},
		{dropIn, "Environment='X=Bogus 1'\nExecStart=\nExecStart=/sbin/sshd \\\n -o ${X}", usual, "", "configuration is invalid"},
		{dropIn, "ExecStart=\nExecStart=/bin/wrapper 'Bogus 1'", usual, "", ""},
		{dropIn, "ExecStart=/sbin/sshd", usual, "ssh.service: Service has more than one ExecStart=", "unit is invalid"},
		{dropIn, "Nice=1", usual, "Failed to initialize manager", ""},
		{variables, "", usual, "ssh.service: an old problem", ""},
		{variables, "", "192.0.2.7:22", "", ""},
		{variables, "", "192.0.2.8:22", "", "excludes 192.0.2.7"},
		{variables, "", "[::]:22", "", "excludes 192.0.2.7"},
		{variables, "", "0.0.0.0:2222", "", ""},
		{variables, "", "0.0.0.0:80", "", "port 80 is in use"},
	} {
		f, listens := newFakeHost(t), usual
		write := func(file, content string) {
			f.must(os.MkdirAll(filepath.Dir(f.path(file)), 0o755))
			f.must(os.WriteFile(f.path(file), []byte(content), 0o644))
		}
		f.runner = func(ctx context.Context, cmd command) ([]byte, error) {
			switch {
			case slices.Contains(cmd.args, "Bogus 1"), cmd.args[0] == "systemd-analyze" && c.analysis != "":
				return nil, fmt.Errorf("%s: %w: %s", cmd.args, &exec.ExitError{}, c.analysis)
			case cmd.args[0] == "sshd":
				return []byte("listenaddress " + listens), nil
			case slices.Contains(cmd.args, "-nu"):
				return []byte("deploy"), nil
			}
			return f.runProgram(ctx, cmd)
		}
		write("/lib/systemd/system/ssh.service", "EnvironmentFile=-"+variables+"\nExecStart=/sbin/sshd -D $OPTS")
		r := wire.LockoutRequest{Op: wire.LockoutArm, Guard: guardID, Run: "run", Within: duration, Connection: sshConnection}
		_, err := f.serve(t.Context(), r)
		f.must(err)

		write(c.file, c.content)
		listens, r.Op = c.listens, wire.LockoutDisarm
		reply, err := f.serve(t.Context(), r)
		f.must(err)
		if (reply.State == wire.LockoutArmed) != (c.refusal != "") || !strings.Contains(reply.Error, c.refusal) {
			t.Errorf("%+v: expected the refusal %q, got %+v", c, c.refusal, reply)
		}
		warned := strings.Contains(strings.Join(reply.Warnings, " "), "Not tested: the saved port")
		if moved := c.listens == "0.0.0.0:2222"; warned != moved {
			t.Errorf("%+v: expected a warning only for a new port, got %q", c, reply.Warnings)
		}
	}
}

func TestDisarmRequiresAnAuthenticationMethod(t *testing.T) {
	const keys, passwords = "pubkeyauthentication yes\n", "passwordauthentication yes\n"
	const noKeys, movedKeys = "pubkeyauthentication no\n", keys + "authorizedkeysfile /keys/%u\n"
	for _, c := range []struct {
		before, after         string
		passwordless, refused bool
	}{
		{keys, noKeys + passwords, true, true},
		{keys, noKeys + passwords, false, false},
		{noKeys, noKeys, true, false},
		{keys, movedKeys, true, true},
		{movedKeys + passwords, movedKeys, false, true},
		{keys, movedKeys + "authorizedkeyscommand /bin/keys", true, false},
		{keys + passwords, keys + "authorizedkeysfile absent %u.keys", false, false},
		{keys, keys + passwords + "authenticationmethods publickey,password", true, true},
		{keys, keys + passwords + "authenticationmethods password publickey", true, false},
		{keys, "", true, false},
		{keys, keys + "authorizedkeysfile %u.keys\npubkeyacceptedalgorithms ssh-ed25519", true, true},
		{keys, keys + "authorizedkeysfile %u.keys\npubkeyacceptedalgorithms ssh-ed25519,rsa-sha2-512", true, false},
		{keys, keys + "forcecommand internal-sftp -R", true, true},
		{keys, keys + "forcecommand /usr/sbin/login_duo", true, false},
		{keys, keys + "maxsessions 0", true, true},
		{keys, keys + "chrootdirectory %h", true, true},
		{keys, keys + "chrootdirectory none\nrevokedkeys none\nusepam yes", true, false},
		{keys, keys + "usepam no", true, true},
		{keys, keys + "usepam no", false, false},
		{keys, keys + "authorizedkeysfile %u.keys\npermitrootlogin forced-commands-only", true, true},
		{keys, keys + "authorizedkeysfile wrapped\npermitrootlogin forced-commands-only", true, false},
		{keys + "chrootdirectory /jail", keys + "chrootdirectory /jail", true, false},
		{keys + "chrootdirectory /jail", keys + "chrootdirectory /jail\ndenyusers deploy", true, true},
		{keys + "chrootdirectory /jail", noKeys + "chrootdirectory /jail", true, true},
		{keys, keys + "authorizedkeysfile %u.keys\nrevokedkeys /revoked", true, true},
		{keys, keys + "authorizedkeysfile wrapped\nrevokedkeys /revoked", true, false},
		{keys, keys + "revokedkeys /absent", true, true},
		{keys, keys + "revokedkeys /revoked", true, false},
		{keys, keys + passwords + "revokedkeys /absent", false, false},
	} {
		f, settings := newFakeHost(t), c.before
		f.must(os.WriteFile(f.path("/deploy.keys"), []byte("# ssh-ed25519 AAAA\nno-pty ssh-rsa AAAA"), 0o600))
		f.must(os.WriteFile(f.path("/revoked"), []byte("ssh-rsa AAAA old\n#ssh-rsa BBBB"), 0o600))
		f.must(os.WriteFile(f.path("/wrapped"), []byte(`command="/bin/audit" ssh-rsa BBBB`), 0o600))
		f.must(os.MkdirAll(f.path("/etc"), 0o755))
		shadow := "old-deploy:!:1::::::\ndeploy:$y$hash:1::::::\n"
		if c.passwordless {
			shadow = "deploy:!:1::::::\n"
		}
		f.must(os.WriteFile(f.path("/etc/shadow"), []byte(shadow), 0o600))
		f.runner = func(ctx context.Context, cmd command) ([]byte, error) {
			switch {
			case cmd.args[0] == "sshd":
				return []byte("permitrootlogin yes\n" + settings), nil
			case slices.Contains(cmd.args, "-nu"):
				return []byte("deploy"), nil
			}
			return f.runProgram(ctx, cmd)
		}
		r := wire.LockoutRequest{Op: wire.LockoutArm, Guard: guardID, Run: "run", Within: duration, Connection: sshConnection}
		r.LoginHome, r.Passwordless = "/", c.passwordless
		_, err := f.serve(t.Context(), r)
		f.must(err)

		settings, r.Op = c.after, wire.LockoutDisarm
		reply, err := f.serve(t.Context(), r)
		f.must(err)
		if reply.Denied != c.refused || (reply.State == wire.LockoutArmed) != c.refused {
			t.Errorf("%+v: expected refused = %t, got %+v", c, c.refused, reply)
		}
	}
}
