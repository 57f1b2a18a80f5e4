package guides

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
)

// goodRollouts has the roles of each host, in order. A role is installed, and then gets a change.
var goodRollouts = map[string][]struct{ role, first, change string }{
	"a": {
		{"nginx", "nginx_listen_ipv6: false", "nginx_keepalive_timeout: '30'"},
		{"memcached", "memcached_threads: 2", "memcached_port: 11212"},
		{"firewall", "firewall_enable_ipv6: false", "firewall_allowed_tcp_ports: ['22', '80']"},
	},
	"b": {
		{"apache", "apache_remove_default_vhost: true", "apache_listen_port: 8080"},
		{"php", "php_enable_php_fpm: true, php_enable_webserver: false, php_install_recommends: false", "php_fpm_pm_max_children: 20"},
	},
	"c": {
		{"postgresql", "postgres_users_no_log: true", "postgresql_hba_entries: [{type: local, database: all, user: all, auth_method: peer}]"},
		{"security", "security_ssh_permit_root_login: prohibit-password", "security_ssh_usedns: 'yes'"},
	},
	"d": {
		{"redis", "redis_databases: 8", "redis_maxmemory: 64mb"},
		{"haproxy", "haproxy_backend_httpchk: ''", "haproxy_frontend_port: 8080"},
		{"postfix", "postfix_inet_protocols: ipv4", "postfix_service_state: stopped"},
	},
}

// TestGoodRolloutsAreNotHalted expects no false alarm in twenty rollouts of public roles.
func TestGoodRolloutsAreNotHalted(t *testing.T) {
	s := newRolesSite(t, "a1", "b1", "c1", "d1")
	jobs, inOrder := "defaults: {inventory: inventory, ssh_key: deploy}\njobs:\n", map[string][]string{}
	for group, roles := range goodRollouts {
		for _, r := range roles {
			for i, vars := range []string{r.first, r.first + ", " + r.change} {
				name := fmt.Sprintf("%s-%d", r.role, i+1)
				s.write(name+".yml", fmt.Sprintf("- {hosts: %s, become: true, vars: {%s}, roles: [geerlingguy.%s]}\n", group, vars, r.role))
				jobs += fmt.Sprintf("  %s: {playbook: %[1]s.yml, rollout: {waves: [100%%]}}\n", name)
				inOrder[group] = append(inOrder[group], name)
			}
		}
	}
	s.write("volant.yml", jobs)
	s.serveProject()
	s.must("volant sync shop")

	var hosts sync.WaitGroup
	for _, names := range inOrder {
		hosts.Go(func() { // ends with its rollouts
			for _, name := range names {
				ctx, cancel := context.WithTimeout(t.Context(), s.patience)
				out, err := s.command(ctx, "exec volant playbook --on default shop/"+name).CombinedOutput()
				cancel()
				_, stages, _ := strings.Cut(string(out), "PLAY RECAP")
				t.Logf("%s:%s", name, stages)
				if err != nil || !strings.Contains(stages, "Baseline: passed") {
					t.Errorf("%s: expected the baseline to pass and the rollout to succeed, got %v:\n%s", name, err, out)
				}
			}
		})
	}
	hosts.Wait()
}
