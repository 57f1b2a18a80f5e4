package harness

import "time"

const (
	// RunUntrusted prints 126 while fapolicyd blocks unpackaged programs.
	RunUntrusted = "setpriv --reuid deploy sh -c /var/tmp/untrusted 2>/dev/null; echo $?"
	// FapolicydLoginRule is the remedy of docs/reference/hosts.md.
	FapolicydLoginRule = `echo "allow perm=any auid=$(id -u deploy) : all" >/etc/fapolicyd/rules.d/25-volant.rules`
)

// StartFapolicyd uses the rule set "known-libs", the default of Red Hat systems, after a command
// has changed it. Debian installs no rules.
func StartFapolicyd(l *Lab, command string) {
	l.T.Helper()
	l.MustExec(VM, `set -e
		cp /bin/true /var/tmp/untrusted
		mkdir -p /etc/fapolicyd/rules.d
		cd /usr/share/fapolicyd/sample-rules
		cp 10-* 20-* 21-* 30-* 40-* 41-* 42-* 70-* 72-* 90-* 95-* /etc/fapolicyd/rules.d
		`+command+`
		systemctl start fapolicyd`)
	l.T.Cleanup(func() { l.Exec(VM, "systemctl stop fapolicyd; rm /etc/fapolicyd/rules.d/*") })
	l.Within(VM, RunUntrusted, "126", 5*time.Minute)
}
