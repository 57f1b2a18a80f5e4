package harness

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"volant/internal/testkit/testneed"
)

// Package is a version of a package. It installs the file /usr/share/NAME/version.
type Package struct {
	Name, Version string   // an RPM package also gets the release 1
	Requires      []string // names of packages
	Conflicts     []string
	Obsoletes     []string // only for RPM
	Script        string   // shell commands that run after the installation
	Security      bool     // an advisory of a dnf repository names it
}

// Repository is an apt or dnf repository that the test serves to the hosts of a systemd lab over
// HTTP. apt's release file is signed.
type Repository struct {
	URL   string
	Suite string // of an apt repository, from the next Publish on; "test" if empty

	lab        *Lab
	rpm        bool
	dir, work  string
	advisories []Package
	published  time.Time
}

// AptRepository returns an empty repository, and adds it to the sources of the hosts. Their lists
// are not refreshed.
func (l *Lab) AptRepository(hosts ...string) *Repository {
	l.T.Helper()
	testneed.Programs(l.T, "dpkg-deb", "dpkg-scanpackages", "gpg", "gpgconf")
	r := l.newRepository(hosts[0], false)
	l.T.Cleanup(func() { r.run("gpgconf", "--kill", "gpg-agent") })
	r.run("gpg", "--batch", "--passphrase=", "--quick-generate-key", "test@example.org", "ed25519", "sign", "never")
	key := r.run("gpg", "--armor", "--export")
	r.Publish()

	for _, host := range hosts {
		l.MustExec(host, fmt.Sprintf("echo '%s' >/usr/share/keyrings/test.asc && echo '%s' >/etc/apt/sources.list.d/test.list && "+
			"echo 'Acquire::http::Proxy::%s \"DIRECT\";' >/etc/apt/apt.conf.d/99test && "+
			"chmod 644 /usr/share/keyrings/test.asc /etc/apt/sources.list.d/test.list /etc/apt/apt.conf.d/99test", key, r.AptSource(), r.address()))
	}
	return r
}

// HasDNF reports whether the package manager of a profile is dnf or dnf5.
func HasDNF(profile string) bool { return profile == "redhat" || profile == "testing" }

// DNFRepository is AptRepository for hosts with dnf or dnf5.
func (l *Lab) DNFRepository(hosts ...string) *Repository {
	l.T.Helper()
	testneed.Programs(l.T, "rpmbuild", "createrepo_c", "modifyrepo_c")
	r := l.newRepository(hosts[0], true)
	r.Publish()

	for _, host := range hosts {
		l.MustExec(host, fmt.Sprintf(`printf '[test]\nname=test\nbaseurl=%s\ngpgcheck=0\nproxy=_none_\n' >/etc/yum.repos.d/test.repo`, r.URL))
	}
	return r
}

// newRepository serves a new directory on this machine's address in the lab's network.
func (l *Lab) newRepository(host string, rpm bool) *Repository {
	t := l.T
	t.Helper()
	text := l.MustExec(host, "ip -4 -brief address show host0 | awk '{print $3}'")
	network, err := netip.ParsePrefix(text)
	if err != nil {
		t.Fatalf("expected the address of %s, got %q", host, text)
	}
	first := network.Masked().Addr().Next()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", first.String()+":0")
	if err != nil {
		t.Fatal(err)
	}

	r := &Repository{lab: l, rpm: rpm, dir: t.TempDir(), work: t.TempDir(), published: time.Now().Add(-time.Hour)}
	files := http.FileServer(http.Dir(r.dir))
	server := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute}}
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		request.Header.Del("If-Modified-Since") // two versions may be published within a second
		files.ServeHTTP(w, request)
	})
	server.Start()
	t.Cleanup(server.Close)
	r.URL = server.URL
	return r
}

func (r *Repository) address() string {
	host, _, _ := net.SplitHostPort(strings.TrimPrefix(r.URL, "http://"))
	return host
}

// AptSource returns the repository's line in a list of apt's sources.
func (r *Repository) AptSource() string {
	return "deb [signed-by=/usr/share/keyrings/test.asc] " + r.URL + " ./"
}

// Publish adds packages. Other versions stay available.
func (r *Repository) Publish(packages ...Package) {
	r.lab.T.Helper()
	for _, p := range packages {
		if r.rpm {
			r.buildRPM(p)
		} else {
			r.buildDeb(p)
		}
	}
	r.index()
}

// Delete removes a version from the index, and its file.
func (r *Repository) Delete(name, version string) {
	r.lab.T.Helper()
	if err := os.Remove(r.File(name, version)); err != nil {
		r.lab.T.Fatal(err)
	}
	r.index()
}

// File returns the path of a package on this machine.
func (r *Repository) File(name, version string) string {
	if r.rpm {
		return filepath.Join(r.dir, "noarch", name+"-"+version+"-1.noarch.rpm")
	}
	return filepath.Join(r.dir, name+"_"+version+"_all.deb")
}

// InstalledVersion returns the version of a Package on a host, or "".
func (l *Lab) InstalledVersion(host, name string) string {
	l.T.Helper()
	out, _ := l.Exec(host, "cat /usr/share/"+name+"/version 2>/dev/null")
	return strings.TrimSpace(out)
}

func (r *Repository) buildDeb(p Package) {
	root := filepath.Join(r.work, p.Name+"-"+p.Version)
	control := fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: Test <test@example.org>\nDescription: A test package\n", p.Name, p.Version)
	control += listField("Depends", p.Requires) + listField("Conflicts", p.Conflicts)
	r.write(root+"/DEBIAN/control", control)
	r.write(root+"/DEBIAN/postinst", "#!/bin/sh\n"+p.Script+"\n")
	r.write(root+"/usr/share/"+p.Name+"/version", p.Version+"\n")
	r.run("dpkg-deb", "-Znone", "--root-owner-group", "--build", root, r.File(p.Name, p.Version))
}

func (r *Repository) buildRPM(p Package) {
	spec := fmt.Sprintf("Name: %s\nVersion: %s\nRelease: 1\nSummary: A test package\nLicense: none\nBuildArch: noarch\n", p.Name, p.Version)
	spec += listField("Requires", p.Requires) + listField("Conflicts", p.Conflicts) + listField("Obsoletes", p.Obsoletes)
	spec += "%description\nA test package.\n%install\nmkdir -p %{buildroot}/usr/share/%{name}\n" +
		"echo %{version} >%{buildroot}/usr/share/%{name}/version\n%files\n/usr/share/%{name}\n"
	if p.Script != "" {
		spec += "%post\n" + p.Script + "\n"
	}
	r.write(r.work+"/test.spec", spec)
	r.run("rpmbuild", "-bb", "--quiet", "--define=_topdir "+r.work, "--define=_rpmdir "+r.dir, "--define=__os_install_post %{nil}", r.work+"/test.spec")
	if p.Security {
		r.advisories = append(r.advisories, p)
	}
}

func listField(name string, values []string) string {
	if len(values) == 0 {
		return ""
	}
	return name + ": " + strings.Join(values, ", ") + "\n"
}

// index writes the metadata of the repository.
func (r *Repository) index() {
	if r.rpm {
		r.indexRPMs()
		return
	}

	packages := r.run("dpkg-scanpackages", "--multiversion", ".")
	r.published = r.published.Add(time.Second)
	r.write(r.dir+"/Packages", packages)
	r.write(r.work+"/Release", fmt.Sprintf("Origin: test\nSuite: %s\nDate: %s\nSHA256:\n %x %d Packages\n",
		cmp.Or(r.Suite, "test"), r.published.UTC().Format(time.RFC1123), sha256.Sum256([]byte(packages)), len(packages)))
	r.write(r.dir+"/InRelease", r.run("gpg", "--batch", "--clearsign", "--output=-", r.work+"/Release"))
}

func (r *Repository) indexRPMs() {
	r.run("createrepo_c", "--quiet", "--no-database", ".")
	if len(r.advisories) == 0 {
		return
	}

	var updates strings.Builder
	for i, p := range r.advisories {
		fmt.Fprintf(&updates, `<update type="security" status="final"><id>TEST-%d</id><title>A fix</title><issued date="2024-01-01 00:00:00"/>`+
			`<pkglist><collection><package name=%q epoch="0" version=%q release="1" arch="noarch"/></collection></pkglist></update>`, i+1, p.Name, p.Version)
	}
	r.write(r.work+"/updateinfo.xml", "<updates>"+updates.String()+"</updates>\n")
	r.run("modifyrepo_c", r.work+"/updateinfo.xml", "repodata")
}

func (r *Repository) write(path, text string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755)); err != nil {
		r.lab.T.Fatal(err)
	}
}

// run runs a program in the directory of the repository, and returns its output.
func (r *Repository) run(program string, args ...string) string {
	r.lab.T.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(context.Background(), program, args...)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "HOME="+r.work, "GNUPGHOME="+r.work)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		r.lab.T.Fatalf("expected %s to succeed, got %v: %s", program, err, stderr.String())
	}
	return string(out)
}
