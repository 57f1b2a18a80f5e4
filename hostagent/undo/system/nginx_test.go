package system

import "testing"

func TestOnlyTheDefaultNginxIsTested(t *testing.T) {
	for command, want := range map[string]bool{
		"path=/usr/sbin/nginx ; argv[]=nginx -g daemon on; ;":            true,
		"path=/usr/sbin/nginx ; argv[]=nginx -c /etc/nginx/nginx.conf ;": true,
		"path=/usr/sbin/nginx ; argv[]=nginx -c /srv/nginx.conf ;":       false,
		"path=/usr/bin/podman ; argv[]=podman run nginx ;":               false,
	} {
		if got := startsDefaultNginx(command); got != want {
			t.Errorf("%s: expected %t, got %t", command, want, got)
		}
	}
}
