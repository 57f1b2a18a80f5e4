package system

import (
	"context"
	"os"
	"strings"
)

// testNginx fails if a service is nginx and rejects its configuration. Its reload only sends a
// signal, and succeeds even if the server then keeps the old settings and cannot start again.
func testNginx(ctx context.Context, name string) error {
	if name != "nginx" || os.Geteuid() != 0 || IsScript(name) {
		return nil
	}
	command, _ := query(ctx, "systemctl", "show", "--property=ExecStart", "--", name) // then it is unknown
	if !startsDefaultNginx(command) {
		return nil
	}
	return act(ctx, "/usr/sbin/nginx", "-t", "-q")
}

// startsDefaultNginx reports whether ExecStart runs the system's nginx with its default files.
func startsDefaultNginx(command string) bool {
	command = strings.ReplaceAll(command, " -c /etc/nginx/nginx.conf ", " ")
	otherFiles := strings.Contains(command, " -c") || strings.Contains(command, " -p") || strings.Contains(command, "$")
	return strings.Contains(command, "path=/usr/sbin/nginx ") && !otherFiles
}
