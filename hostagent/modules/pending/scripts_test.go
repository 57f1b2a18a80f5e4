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
		{"python3 - app", 1, ""},
		{"python3 -W", 1, ""},
		{"node /srv", 1, ""},
		{"php-fpm -y /srv/app", 1, ""},
		{"", 1, ""},
	} {
		write(t, root, "2/cmdline", strings.ReplaceAll(c.command, " ", "\x00"),
			"2/stat", fmt.Sprintf("2 (a) b) S%s %d 0\n", strings.Repeat(" 0", 18), c.started*100))
		if got, err := replacedFile(root + "/2"); got != c.want || err != nil {
			t.Errorf("%q started at %d: got %q and %v, want %q", c.command, c.started, got, err, c.want)
		}
	}
}
