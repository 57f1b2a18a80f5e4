package pending

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestAScriptThatIsNewerThanItsProcessIsReplaced(t *testing.T) {
	const uptime = 1000
	root := tree(t, "stat", fmt.Sprintf("cpu 1\nbtime %d\n", time.Now().Unix()-uptime), "2/maps", "", "2/root/srv/app", "", "2/root/tmp/app", "")
	if err := os.Symlink("/srv", root+"/2/cwd"); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/usr/bin/python3.13", root+"/2/exe"); err != nil {
		t.Fatal(err)
	}
	write(t, root, "2/environ", "A=b\x00PYTHONPATH=/none:/opt\x00", "2/root/opt/extra.py", "",
		"2/root/srv/shop/web.py", "", "2/root/srv/lib/a.jar", "", "2/root/srv/a.psgi", "", "2/root/srv/spamd", "#!/usr/bin/perl -T",
		"2/root/usr/lib/python3/dist-packages/api/__main__.py", "", "2/root/venv/lib/python3.13/site-packages/api.py", "")
	for _, c := range []struct {
		command string
		started int // seconds after the boot
		want    string
	}{
		{"/usr/bin/python3.13 -u /srv/app", 1, "/srv/app"},
		{"java -Xmx1g -jar /srv/app", 1, "/srv/app"},
		{"python3 /srv/app", uptime + 60, ""},
		{"python3 -m server /srv/app", 1, ""},
		{"python3 /tmp/app", 1, ""},
		{"python3 -W ignore /srv/app", 1, "/srv/app"},
		{"python3 -I /srv/app", 1, "/srv/app"},
		{"php8.4 -c /etc/php.ini app", 1, "/srv/app"},
		{"node ./app", 1, "/srv/app"},
		{"node ../tmp/app", 1, ""},
		{"python3 -m app", 1, ""},
		{"python3 -u -m shop.web", 1, "/srv/shop/web.py"},
		{"python3 -m shop.web", uptime + 60, ""},
		{"python3 -m extra", 1, "/opt/extra.py"},
		{"/usr/bin/python3 -m api", 1, "/usr/lib/python3/dist-packages/api/__main__.py"},
		{"/venv/bin/python -m api", 1, "/venv/lib/python3.13/site-packages/api.py"},
		{"java -cp /etc:/srv/lib/a.jar Main", 1, "/srv/lib/a.jar"},
		{"java -classpath lib/* Main", 1, "/srv/lib/a.jar"},
		{"java -cp /srv/* Main", 1, ""},
		{"python3 - app", 1, ""},
		{"python3 -W", 1, ""},
		{"node /srv", 1, ""},
		{"php-fpm -y /srv/app", 1, ""},
		{"perl plackup a.psgi", 1, "/srv/a.psgi"},
		{"starman master --pid /srv/app /srv/a.psgi", 1, "/srv/a.psgi"},
		{"starman master /srv/a.psgi", uptime + 60, ""},
		{"/srv/spamd -d", 1, "/srv/spamd"},
		{"", 1, ""},
	} {
		write(t, root, "2/cmdline", strings.ReplaceAll(c.command, " ", "\x00"),
			"2/stat", fmt.Sprintf("2 (a) b) S%s %d 0\n", strings.Repeat(" 0", 18), c.started*100))
		if got, err := new(Host).replacedFile(t.Context(), root+"/2"); got != c.want || err != nil {
			t.Errorf("%q started at %d: got %q and %v, want %q", c.command, c.started, got, err, c.want)
		}
	}
}

func TestApplicationsAndRemovedScriptsAreFound(t *testing.T) {
	dir := t.TempDir()
	module := dir + "/shop.py"
	for _, err := range []error{os.Symlink("/", dir+"/root"), os.Symlink(dir, dir+"/cwd"), os.WriteFile(module, nil, 0o600)} {
		if err != nil {
			t.Fatal(err)
		}
	}

	if got := applicationFiles(dir, []string{"python3", "gunicorn", "-b", "shop:80", "shop:app"}); len(got) != 1 || got[0] != module {
		t.Errorf("expected the application %s, got %q", module, got)
	}
	const missing = "/opt/missing-1/main.jar"
	for option, want := range map[string]string{"-jar": missing, "-cp": ""} {
		if got := removedScript(dir, []string{"java", option, missing}); got != want {
			t.Errorf("%s: expected the removed script %q, got %q", option, want, got)
		}
	}
}
