package pathgroup

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func numbered(format string, n int) (paths []string) {
	for i := range n {
		paths = append(paths, fmt.Sprintf(format, i))
	}
	return paths
}

func TestGroupsCoverEveryPath(t *testing.T) {
	for name, tc := range map[string]struct {
		paths []string
		want  []Group
	}{
		"few paths stay separate": {[]string{"/b", "/a", "/b"}, []Group{{"/a", 1}, {"/b", 1}}},
		"a large directory does not hide its neighbors": {
			slices.Concat(numbered("/etc/nginx/%d", 30), []string{"/etc/nginx", "/etc/nginx.conf", "/etc/ssh/sshd_config"}),
			[]Group{{"/etc/nginx", 31}, {"/etc/nginx.conf", 1}, {"/etc/ssh/sshd_config", 1}},
		},
		"the deepest directory is named": {
			append(numbered("/srv/app/releases/1/%d", 30), "/srv/app/config"),
			[]Group{{"/srv/app/config", 1}, {"/srv/app/releases/1", 30}},
		},
		"a shared directory keeps its subdirectories": {
			slices.Concat(numbered("/var/lib/x%d/state", 60), numbered("/var/lib/redis/%d", 2)),
			[]Group{{"/var/lib", 60}, {"/var/lib/redis", 2}},
		},
		"odd paths": {[]string{"", "/", "//a", "relative", "/a//b"}, []Group{{"", 1}, {"/", 1}, {"//a", 1}, {"relative", 1}, {"/a//b", 1}}},
	} {
		if diff := cmp.Diff(tc.want, Of(tc.paths, 4)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
