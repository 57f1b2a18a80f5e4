package projects

import (
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
)

// TestTrustWarnsOfUnisolatedProjects: the server says which projects can read the secrets of others.
func TestTrustWarnsOfUnisolatedProjects(t *testing.T) {
	for users, want := range map[string][]string{
		"a": nil, "": nil, "a b": nil,
		"- -":     {"Projects are not isolated: they all run"},
		"a - b":   {"Some projects run as the server's user", "of all projects: 1."},
		"a - b a": {"of all projects: 1.", "from each other: 0, 3."},
	} {
		set := settings.Defaults()
		set.Projects = map[string]settings.Project{}
		for i, user := range strings.Fields(users) {
			set.Projects[string(rune('0'+i))] = settings.Project{Path: "/", User: strings.Trim(user, "-")}
		}
		got := (&Manager{services: &services{Config: Config{Settings: set}}}).Trust()
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("%q: %q, want %q", users, got, text)
			}
		}
		if want == nil && got != "" {
			t.Errorf("%q: %q", users, got)
		}
	}
}
