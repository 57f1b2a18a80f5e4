//go:build !linux || portable

package run

import (
	"errors"
	"strings"

	"volant/wire/session"
)

// nativeModules are those of the Linux agents, whose code this build does not link.
func nativeModules() []string {
	return strings.Fields(`ansible.posix.authorized_key ansible.posix.mount ansible.posix.sysctl apt apt_repository async_status blockinfile command
		copy cron debconf dnf dnf5 file find get_url getent git group hostname known_hosts lineinfile package_facts ping pip raw
		replace service service_facts setup shell slurp stat systemd systemd_service sysvinit tempfile unarchive uri user
		volant.fleet.ask volant.fleet.baseline volant.fleet.packages volant.fleet.patched volant.fleet.restarts volant.fleet.updates
		volant.fleet.who wait_for`)
}

// becomeMethods are those of the Linux agents.
func becomeMethods() []string {
	return strings.Fields(`doas dzdo ksu machinectl pbrun pfexec pmrun podman_unshare run0 sesu su sudo sudosu`)
}

// session fails: ansible-core's executor runs local tasks, so only a run without it, or volant ask, gets here.
func (*links) session(*Project, string) (session.Conn, error) {
	return nil, errors.New("the built-in agent requires Linux; local tasks require ansible-core here, which `volant setup` installs")
}
