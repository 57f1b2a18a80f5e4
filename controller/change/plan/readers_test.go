package plan

import "testing"

func TestChecksOfConfigurationAndHealthOnlyRead(t *testing.T) {
	for line, want := range map[string]bool{
		"nginx -t": true,
		"/usr/sbin/nginx -t -q -c /etc/nginx/n.conf": true,
		"sshd -t -f /etc/ssh/sshd_config":            true,
		"apachectl configtest":                       true,
		"mysqladmin ping":                            true,
		"mariadb-admin -u root --silent status":      true,
		"redis-cli -p 6380 PING":                     true,
		"pg_isready -h localhost -q":                 true,
		"nginx -t && nginx -s reload":                false,
		"nginx -t -s stop":                           false,
		"mysqladmin ping shutdown":                   false,
		"mysqladmin drop ping":                       false,
		"mysqladmin -u root flush-logs ping":         false,
		"redis-cli del ping":                         false,
		"redis-cli ping >/etc/state":                 false,
		"mysqladmin -u $(touch x) ping":              false,
		"/opt/tools/nginx -t":                        false,
	} {
		if got := checker.MatchString(line); got != want {
			t.Errorf("%q: expected %t", line, want)
		}
	}
}
