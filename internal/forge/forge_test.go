package forge

import (
	"strings"
	"testing"
)

func TestLinkIsDerivedFromGitURL(t *testing.T) {
	hash := strings.Repeat("a1", 20)
	for address, want := range map[string]string{
		"https://github.com/acme/infra.git":                    "https://github.com/acme/infra/commit/",
		"https://ana:s3cret@GitHub.com/acme/infra/":            "https://github.com/acme/infra/commit/",
		"https://ghp_token@github.com/acme/infra?token=s3cret": "https://github.com/acme/infra/commit/",
		"git@github.com:acme/infra.git":                        "https://github.com/acme/infra/commit/",
		"ssh://git@ssh.github.com:443/acme/infra.git":          "https://github.com/acme/infra/commit/",
		"git@gitlab.com:acme/ops/infra.git":                    "https://gitlab.com/acme/ops/infra/-/commit/",
		"ssh://git@gitlab.example.com:2222/ops/infra.git":      "https://gitlab.example.com/ops/infra/-/commit/",
		"git@[git.example.com:2222]:ops/infra.git":             "https://git.example.com/ops/infra/commit/",
		"http://git.example.com:3000/gitea/ops/infra.git":      "http://git.example.com:3000/gitea/ops/infra/commit/",
		"git://codeberg.org/ops/infra":                         "https://codeberg.org/ops/infra/commit/",
		"git@bitbucket.org:acme/infra.git":                     "https://bitbucket.org/acme/infra/commits/",
		"https://git.example.com/scm/ops/infra.git":            "https://git.example.com/projects/ops/repos/infra/commits/",
		"ssh://git@git.example.com:7999/ops/infra.git":         "https://git.example.com/projects/ops/repos/infra/commits/",
		"https://ana:123/s3cret@github.com/acme/infra":         "",
		"ana:s3cret@example.com/infra":                         "",
		"git@example.com:/srv/git/infra.git":                   "",
		"git@example.com:~ana/infra.git":                       "",
		"/srv/git/infra.git":                                   "",
		"../a:b":                                               "",
		"file:///srv/git/infra.git":                            "",
		"ext::sh -c x":                                         "",
		"javascript://example.com/%0aalert(1)":                 "",
		"https://example.com":                                  "",
		"":                                                     "",
	} {
		if want != "" {
			want += hash
		}
		if got := Link(Pattern(address), hash); got != want {
			t.Errorf("the link for %q is %q, want %q", address, got, want)
		}
		if got := Link(Pattern(Repository(address)), hash); got != want {
			t.Errorf("the link for the recorded form of %q is %q, want %q", address, got, want)
		}
	}
	if got := Link(Pattern("git@github.com:acme/infra.git"), "../../x"); got != "" {
		t.Errorf("the link for an invalid hash is %q, want none", got)
	}
}
