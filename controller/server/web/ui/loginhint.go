package ui

import (
	"slices"
	"strings"

	"volant/bootstrap"
	"volant/controller/report/record"
)

// lockedOutHosts returns the hosts whose login the run itself has broken.
func lockedOutHosts(r *record.Report) map[string]bool {
	hosts := map[string]bool{}
	for _, l := range r.Lockouts() {
		if l.Run == r.ID && l.State.LockedOut() {
			hosts[l.Host] = true
		}
	}
	return hosts
}

// LoginHint says how to let a job log in to hosts that refused it. It is "" for other failures, and
// for hosts that accepted the job's key until the run locked itself out.
func (h *runHead) LoginHint(message string, hosts []string) string {
	switch kind := bootstrap.RefusalKind(message); {
	case !slices.ContainsFunc(hosts, func(host string) bool { return !h.lockedOut[host] }):
		return ""
	case kind == bootstrap.KindHostKey:
		return "The server's user does not know the SSH host keys of these hosts. Connect once as that user with `ssh`, or set `ssh_common_args = -o StrictHostKeyChecking=accept-new` under `[ssh_connection]` in the project's `ansible.cfg`."
	case kind == bootstrap.KindAuth && strings.Contains(message, "(publickey"): // OpenSSH's list of methods
		return "The hosts rejected the SSH key. Check `ssh_key` in `volant.yml`, which names the secret with the private key, and `ansible_user` in the inventory."
	}
	return ""
}
