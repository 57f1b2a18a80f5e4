package fleetquery

import "testing"

func TestOnlyACommandThatNamesTheItemIsShown(t *testing.T) {
	file, unit := changedItem{"file", "/etc/app/app.conf"}, changedItem{"unit", "nginx.service"}
	for _, c := range []struct {
		item      changedItem
		line, dir string
		shown     bool
	}{
		{file, "sudo sed -i s/a/b/ /etc/app/app.conf", "", true},
		{file, `sudo sh -c 'echo x >/etc//app/app.conf'`, "", true},
		{file, "sudo vim ../app/app.conf", "/etc/ssh", true},
		{file, "ssh from 10.0.0.5", "", true},
		{changedItem{"file", "/etc/a b"}, "sudo vim '/etc/a b'", "", true},
		{file, "sudo sed -i s/a/b/ /srv/shop/app.conf", "/etc/app", false},
		{file, "sudo vim /srv/shop/etc/app/app.conf /etc/app/app.conf.old", "", false},
		{file, "sudo vim app.conf", "/srv/shop", false},
		{file, "sudo vim app.conf", "", false},
		{file, "sudo sh -c 'cd /srv/shop; vim app.conf'", "/etc/app", false},
		{file, "ssh from --token abc", "", false},
		{unit, "sudo systemctl stop nginx", "", true},
		{unit, "sudo chown nginx /srv/shop", "", false},
		{unit, "sudo systemctl stop shop-nginx", "", false},
		{changedItem{"package", "jq"}, "/usr/bin/apt-get install jq=1.7", "", true},
		{changedItem{"package", "jq"}, "apt install shop-tools", "", false},
		{changedItem{"name", "deploy"}, "sudo usermod -s /bin/sh deploy", "", true},
		{changedItem{"name", "deploy"}, "sudo psql -U deploy shop", "", false},
	} {
		if got := c.item.shown(c.line, c.dir) != ""; got != c.shown {
			t.Errorf("%q in %q for %v: expected shown to be %v", c.line, c.dir, c.item, c.shown)
		}
	}
}
