package wire

import (
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

func TestNumberIsTheFirstHeadingOfTheChangelog(t *testing.T) {
	text, err := os.ReadFile("../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	_, heading, _ := strings.Cut(string(text), "\n## ")
	if words := strings.Fields(heading); len(words) == 0 || words[0] != Number {
		t.Errorf("the first version in CHANGELOG.md is %.20q, want %s", heading, Number)
	}
}

func TestReleaseOfAPlainBuild(t *testing.T) {
	const commit, placeholder = "0123456789abcdef0123456789abcdef01234567", "$placeholder$"
	const want = Number + "-20260102150405-0123456789ab"
	vcs := []debug.BuildSetting{{Key: "vcs.time", Value: "2026-01-02T15:04:05Z"}, {Key: "vcs.revision", Value: commit}}
	for _, c := range []struct {
		name, module string
		settings     []debug.BuildSetting
		archived     string
		want         string
	}{
		{"no tag", "v0.0.0-20260102150405-0123456789ab", vcs, placeholder, want},
		{"uncommitted changes", "(devel)", append(vcs, debug.BuildSetting{Key: "vcs.modified", Value: "true"}), placeholder, want + "+dirty"},
		{"after an earlier tag", "v0.2.1-0.20260102150405-0123456789ab", vcs, placeholder, want},
		{"tag", "v" + Number, vcs, placeholder, Number},
		{"candidate", "v" + Number + "-rc.1", vcs, placeholder, Number + "-rc.1"},
		{"archive inside another repository", "v99.0.0", nil, "2026-01-02T16:04:05+01:00 " + commit, want},
		{"copied files", "(devel)", nil, placeholder, Number + "-devel"},
	} {
		if got := releaseOf(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings}, c.archived); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestVersionScriptNamesEachBuild(t *testing.T) {
	testneed.Programs(t, "git")
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `
		cp ../.gitattributes "$1"; mkdir "$1/scripts" "$1/wire"; cp ../scripts/version.sh "$1/scripts"; cd "$1"
		sed 's/^const archived = .*/const archived = "$''Format:%cI %H$"/; s/^const Number = .*/const Number = "1.2.3"/' "$OLDPWD/release.go" > wire/release.go
		show() { echo "$1 $("${2:-.}/scripts/version.sh" | sed -E 's/-[0-9a-f]{12}$/-COMMIT/')"; }
		commit() { git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m a; }
		show copy
		git init -q; git add .; commit; show untagged
		git tag v1.2.2; commit; show earlier-tag
		mkdir .git/archive; git archive HEAD | tar -x -C .git/archive; show archive .git/archive
		git clone -q --depth 1 "file://$1" .git/shallow; show shallow .git/shallow
		git tag v1.2.3-rc.1; show candidate
		git tag v1.2.3; show tag
		commit; show after-tag`, "sh", t.TempDir())
	cmd.Env = append(os.Environ(), "GIT_COMMITTER_DATE=2026-01-02T16:04:05+01:00", "GIT_CONFIG_GLOBAL=/dev/null")
	const want = `copy 1.2.3-devel
untagged 1.2.3-20260102150405-COMMIT
earlier-tag 1.2.3-20260102150405-COMMIT
archive 1.2.3-20260102150405-COMMIT
shallow 1.2.3-20260102150405-COMMIT
candidate 1.2.3-rc.1
tag 1.2.3
after-tag 1.2.4-0.20260102150405-COMMIT
`
	if got, err := cmd.CombinedOutput(); err != nil || string(got) != want {
		t.Errorf("got %v:\n%s\nwant:\n%s", err, got, want)
	}
}
