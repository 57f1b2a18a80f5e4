package property

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/hostagent/modules/sandbox"
	"volant/internal/testkit/testneed"
	"volant/wire"
)

// toolCase is a run that uses a tool of the system, and its undo.
type toolCase struct {
	name, setup, tasks, meanwhile string
	purge                         bool
	reported                      string         // is in the preview and in the result
	after                         string         // must succeed
	cause                         wire.UndoCause // for which the host is left alone, if any
	overridden                    string         // must succeed after an override, if there is one
}

func runToolCases(t *testing.T, box *sandbox.Sandbox, cases []toolCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			box.Fresh(t)
			shell(t, c.setup)
			h := &history{Lab: harness.NewLab(t, "process", "1")}
			h.play(c.tasks)
			shell(t, c.meanwhile)

			args := []string{"last"}
			if c.purge {
				args = append(args, "--purge")
			}
			_, preview, _ := h.run(append(args, "--check")...)
			_, result, _ := h.run(args...)
			lines := reportLines(result)
			t.Log(strings.Join(lines, "\n"))
			if diff := cmp.Diff(slices.Sorted(slices.Values(reportLines(preview))), slices.Sorted(slices.Values(lines))); diff != "" {
				t.Errorf("expected the result of the preview (-preview +undo):\n%s", diff)
			}
			if !strings.Contains(strings.Join(lines, "\n"), c.reported) {
				t.Errorf("expected the report to have %q", c.reported)
			}
			if result.Refused() != (c.cause != "") || (result.Refused() && !slices.Contains(result.Causes, c.cause)) {
				t.Errorf("expected the cause %q, got %s with %q", c.cause, result.State, result.Causes)
			}
			shell(t, "set -x\n"+c.after)

			if c.overridden != "" {
				h.run(append(args, "--override")...)
				shell(t, "set -x\n"+c.overridden)
			}
		})
	}
}

const generatorSystem = `cd /srv
for name in one two; do
	echo $name >/usr/local/bin/$name
	openssl req -x509 -newkey ed25519 -nodes -subj /CN=$name -keyout /dev/null -out $name.crt
done
update-alternatives --install /usr/local/bin/tool tool /usr/local/bin/one 10
rm -rf /etc/ssl/certs /etc/ca-certificates /usr/local/share/ca-certificates
mkdir /etc/ssl/certs /usr/local/share/ca-certificates
: >/etc/ca-certificates.conf; update-ca-certificates
mkdir /srv/lib; cp "$(ldconfig -p | grep -o -m1 '/.*/libz.so.1$')" /srv/lib/libz.so.1
`

func TestGeneratedFilesFollowTheirSources(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "update-alternatives", "update-ca-certificates", "openssl", "ldconfig")
	box := newSandbox(t)
	shell(t, "rm -rf /run/systemd")
	box.Start(t, generatorSystem)

	const (
		trust = `
  - copy: {src: /srv/one.crt, dest: /usr/local/share/ca-certificates/one.crt, remote_src: true}
  - command: update-ca-certificates`
		trusted = "grep -qF $(sed -n 3p /srv/one.crt) /etc/ssl/certs/ca-certificates.crt"
		choose  = "update-alternatives --install /usr/local/bin/tool tool /usr/local/bin/two 20"
	)
	runToolCases(t, box, []toolCase{
		{
			name: "alternatives", tasks: `
  - command: ` + choose + `
  - command: update-alternatives --install /usr/local/bin/new new /usr/local/bin/two 20
  - command: update-alternatives --remove-all tool`,
			after: `test "$(update-alternatives --list tool) $(cat /usr/local/bin/tool)" = "/usr/local/bin/one one"
				test ! -L /usr/local/bin/new -a ! -L /etc/alternatives/new -a ! -e /var/lib/dpkg/alternatives/new`,
		},
		{
			name: "alternatives in a script", setup: "echo '" + choose + "' >/srv/choose.sh", tasks: "\n  - command: sh /srv/choose.sh",
			cause: wire.CauseIrreversible, reported: "files that were not saved", after: "grep two /usr/local/bin/tool",
		},
		{name: "certificate", tasks: trust, after: "test ! -s /etc/ssl/certs/ca-certificates.crt -a ! -L /etc/ssl/certs/one.pem"},
		{
			name: "another certificate since", tasks: trust, meanwhile: "cp /srv/two.crt /usr/local/share/ca-certificates; update-ca-certificates",
			cause: wire.CauseChangedSince, reported: "ca-certificates.crt",
			after: trusted + "; test -f /usr/local/share/ca-certificates/one.crt -a -f /etc/ssl/certs/one.pem",
		},
		{
			name: "certificate from a command", tasks: `
  - command: cp /srv/one.crt /usr/local/share/ca-certificates
  - command: update-ca-certificates`,
			cause: wire.CauseIrreversible, reported: "generated from /usr/local/share/ca-certificates/one.crt", after: trusted,
		},
		{
			name: "unsaved output", tasks: `
  - copy: {dest: /etc/ld.so.conf.d/lab.conf, content: /srv/lib}
  - command: ldconfig`,
			reported: "reload the cache of shared libraries: restored", after: `test -z "$(ldconfig -p | grep /srv/lib)"`,
		},
		{
			name: "unsaved output and a later edit", tasks: `
  - copy: {dest: /etc/ld.so.conf.d/lab.conf, content: /srv/lib}
  - command: ldconfig`,
			meanwhile: "echo /opt >/etc/ld.so.conf.d/later.conf", reported: "later edit of /etc/ld.so.conf.d/later.conf",
			cause: wire.CauseChangedSince, after: "test -f /etc/ld.so.conf.d/lab.conf; ldconfig -p | grep /srv/lib",
		},
	})
}

// packageSystem has rpm packages in /srv, and a script that leaves what pacman would.
const packageSystem = `cd /srv
rm -rf /var/lib/rpm; mkdir -p /var/lib/rpm /etc/rpm /var/lib/pacman/local
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
build() { # NAME HEADER ATTRIBUTE
	printf '%s\n' "Name: $1" 'Version: 1' 'Release: 1' 'Summary: x' 'License: none' 'BuildArch: noarch' "$2" %description x \
		%install "mkdir -p %{buildroot}/etc; echo packaged >%{buildroot}/etc/$1.conf" %files "$3 /etc/$1.conf" >x.spec
	rpmbuild -bb --quiet --define "_topdir $PWD/build" --define "_rpmdir $PWD" --define '__os_install_post %{nil}' x.spec
	mv noarch/$1-1-1.noarch.rpm $1.rpm
}
build base '' %config
build lib 'Requires: base
Provides: libx.so.1()(64bit)' %config
build app 'Requires: lib' '%config(noreplace)'
build other 'Requires: (libx.so.1()(64bit) or liby)' %config
rpm --initdb
cat >pacman <<'END'
useradd -r app; echo packaged >/etc/app.conf
mkdir /var/lib/pacman/local/app-1-1; printf '%%FILES%%\netc/\netc/app.conf\netc/early.conf\n\n' >/var/lib/pacman/local/app-1-1/files
END
`

func TestOtherPackageManagers(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "rpmbuild", "useradd")
	box := newSandbox(t)
	shell(t, "rm -rf /run/systemd")
	box.Start(t, packageSystem)

	const (
		install   = "\n  - command: rpm -i /srv/base.rpm /srv/lib.rpm /srv/app.rpm"
		installed = `test "$(rpm -qa --qf '%{NAME}\n' | sort | xargs)" = `
		noCopies  = `test -z "$(rpm -qa; find /etc -maxdepth 1 -name '*.conf.rpm[no]*' -o -name '*.volant-undo' -o -name '[al]*.rpmsave')"` + "\n"
	)
	runToolCases(t, box, []toolCase{
		{
			name:  "earlier configuration",
			setup: "echo mine | tee /etc/app.conf >/etc/lib.conf; chmod 600 /etc/lib.conf; echo packaged >/etc/base.conf; echo old >/etc/base.conf.rpmsave",
			tasks: install + `
  - lineinfile: {path: "/etc/{{ item }}.conf", line: more}
    loop: [app, lib]`,
			after: noCopies + `test "$(cat /etc/app.conf /etc/lib.conf /etc/base.conf* | xargs) $(stat -c %a /etc/lib.conf)" = "mine mine packaged old 600"`,
		},
		{
			name: "configured by the run", purge: true, tasks: `
  - copy: {dest: "/etc/{{ item }}.conf", content: early}
    loop: [app, lib]` + install,
			after: noCopies + "test ! -e /etc/app.conf -a ! -e /etc/lib.conf -a ! -e /etc/base.conf",
		},
		{
			name: "needed library", tasks: install, meanwhile: "rpm -i /srv/other.rpm", reported: "is needed by (installed) other",
			cause: wire.CauseDependency, after: installed + `"app base lib other"`, overridden: installed + `"base lib other"`,
		},
		{
			name: "pacman", purge: true, tasks: `
  - copy: {dest: /etc/early.conf, content: early}
  - shell: sh /srv/pacman
  - lineinfile: {path: /etc/app.conf, line: more}
  - copy: {dest: /etc/unrelated.conf, content: x}`,
			cause: wire.CauseIrreversible, reported: "packages of pacman are not removed",
			after:      "id app; grep more /etc/app.conf; test -f /etc/early.conf -a -f /etc/unrelated.conf",
			overridden: "id app; grep packaged /etc/app.conf; test ! -e /etc/unrelated.conf",
		},
	})
}
