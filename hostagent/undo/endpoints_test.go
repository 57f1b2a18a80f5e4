package undo

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
)

func TestSocketStaysIfANewerScriptUsesIt(t *testing.T) {
	dir := must(os.MkdirTemp("", "socket")) //nolint:usetesting // a socket needs a short path
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "db.sock")
	listener := must((&net.ListenConfig{}).Listen(t.Context(), "unix", socket))
	t.Cleanup(func() { _ = listener.Close() })

	for name, c := range map[string]struct{ file, content, want string }{
		"script":         {"dump.sh", "mysqldump -S " + socket, "db.conf"},
		"another socket": {"dump.sh", "mysqldump -S /run/other.sock", ""},
		"a note":         {"notes.txt", socket, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.store.searched[h.root] = 1
			h.write("db.conf", "socket = "+socket)
			h.putLater(c.file, c.content)

			p := h.plan()
			p.services = func() []*usage.Service {
				return []*usage.Service{{Service: decide.Service{Name: "db", Paths: map[string]bool{h.path("db.conf"): true}}}}
			}
			addUsedEndpoints(p, p.rewrittenFiles())
			p.decide(t.Context())
			if got := keptBy(h, p); got != c.want {
				t.Errorf("expected %q to stay, got %q", c.want, got)
			}
		})
	}
}
