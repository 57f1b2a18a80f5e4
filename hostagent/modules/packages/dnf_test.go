package packages

import (
	"os"
	"path/filepath"
	"testing"

	"volant/hostagent/modules/native"
)

func TestOnlyPlainPackageNamesAreAccepted(t *testing.T) {
	for name, want := range map[string]bool{
		"bash": true, "gcc-c++": true, "python3.11": true, "python3-dnf": true, "java-11-openjdk": true, "java-1.8.0-openjdk-devel": true,
		"compat-openssl10": true, "xorg-x11-fonts": true, "mysql8.0-server": true,
		"": false, "bash-5": false, "bash-5.1-3.el9": false, "bash-5.1-3": false, "bash.x86_64": false, "bash.noarch": false, "ba*": false, "ba?h": false,
		"[b]ash": false, "@base": false, "/bin/sh": false, "x.rpm": false, "http://x/y": false, "a b": false, "bash >= 5": false, "sh(x)": false,
		"gpg-pubkey": false, "-x": false, "perl:5": false, "naïve": false,
	} {
		if onlyPackage(name) != want {
			t.Errorf("%q: %v", name, !want)
		}
	}
}

func TestHiding(t *testing.T) {
	host := &native.Call{Env: &native.Env{}}
	dir := t.TempDir()
	for name, c := range map[string]struct {
		text string
		want bool
	}{
		"dnf.conf":         {"[main]\ngpgcheck=1\n#exclude=x\nbest=True\n", false},
		"exclude.conf":     {"[main]\nexclude=kernel*\n", true},
		"excludepkgs.conf": {"[main]\n excludepkgs = a\n", true},
		"includepkgs.conf": {"[main]\nincludepkgs=a\n", true},
		"versionlock.list": {"# none\n\n", false},
		"versionlock.toml": {"version = \"1.0\"\n", true},
	} {
		file := filepath.Join(dir, name)
		must(t, os.WriteFile(file, []byte(c.text), 0o644))
		if why := hiding(host, []string{file}); (why != "") != c.want {
			t.Errorf("%s: %q", name, why)
		}
	}
	if why := hiding(host, []string{dir + "/none", dir + "/none/*.conf"}); why != "" {
		t.Error(why)
	}
}
