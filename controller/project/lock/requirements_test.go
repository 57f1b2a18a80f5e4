package lock

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestMissingFileIsReportedAtTheLineThatNamesIt(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"requirements.txt:4: cannot read base.txt":         {"requirements.txt": "# a comment \\\nsix \\\n  --hash=sha256:00\n-r base.txt\n"},
		"req/a.txt:2: cannot read req/pins.txt":            {"requirements.txt": "-r req/a.txt\n", "req/a.txt": "six\n-c pins.txt\n"},
		"requirements.yml:2: cannot read more.yml":         {"requirements.yml": "- acme.motd\n- include: more.yml\n"},
		"more.yml:1: cannot read last.yml":                 {"requirements.yml": "- include: more.yml\n", "more.yml": "- include: last.yml\n"},
		"execution-environment.yml:2: cannot read g.yml":   {"execution-environment.yml": "dependencies:\n  galaxy: g.yml\n"},
		"execution-environment.yml:2: cannot read p.txt":   {"execution-environment.yml": "dependencies:\n  python: p.txt\n"},
		"execution-environment.yml:2: cannot read s.txt":   {"execution-environment.yml": "dependencies:\n  system: s.txt\n"},
		"execution-environment.yml:4: cannot read all.txt": {"execution-environment.yml": "dependencies:\n  python: |\n    six\n    -r all.txt\n"},
		"volant.yml: cannot read other.yml":                {"volant.yml": "requirements: other.yml\n"},
	} {
		_, err := readProject(writeFiles(t, t.TempDir(), files), nil)
		if want += ": no such file or directory"; err == nil || err.Error() != want {
			t.Errorf("want the error %q, got %v", want, err)
		}
	}
}

func TestIncludesAreQuotedAsForPip(t *testing.T) {
	t.Setenv("BASE", "base file")
	for _, line := range []string{`-r "base file.txt"`, `--requirement='base file.txt'`, `-r base\ file.txt # why`, `-r "${BASE}.txt"`, `-r base file.txt`} {
		r, err := readProject(writeFiles(t, t.TempDir(), map[string]string{
			"requirements.txt": line, "base file.txt": "-f 'my wheels'\nsix", "my wheels/x": "",
		}), nil)
		if err != nil || !slices.Equal(r.python.Lines, []string{"six"}) || !slices.Equal(r.python.Options, []string{`--find-links "my wheels"`}) {
			t.Errorf("%s: want six from my wheels, got %+v and %v", line, r.python, err)
		}
	}
}

func TestPipFileMayHaveCarriageReturnsAndAnUppercaseName(t *testing.T) {
	r, err := readProject(writeFiles(t, t.TempDir(), map[string]string{"MORE.TXT": "six # why\rnetaddr\r"}), []string{"MORE.TXT"})
	if want := []string{"six", "netaddr"}; err != nil || !slices.Equal(r.python.Lines, want) {
		t.Errorf("want %q, got %q and %v", want, r.python.Lines, err)
	}
}

func TestLastOfRepeatedKeysCounts(t *testing.T) {
	r, err := readProject(writeFiles(t, t.TempDir(), map[string]string{
		"requirements.yml": "collections: [a.first]\nroles:\n- {src: o.r, version: 1.0, version: 2.0}\ncollections: [a.last]\n",
	}), nil)
	want := []Entry{{Name: "o.r", Source: "o.r", Version: "2.0"}, {Name: "a.last"}}
	if diff := cmp.Diff(want, slices.Concat(r.roles, r.collections), cmpopts.IgnoreUnexported(Entry{})); diff != "" || err != nil {
		t.Errorf("requirements (-want +got), with the error %v:\n%s", err, diff)
	}
}

func TestErrorOfPipNamesTheCollection(t *testing.T) {
	r := &resolver{tools: &tools{project: &requirements{python: pipRequirements{Lines: []string{
		"Acme_SDK" + originComment + "acme.cloud", "six>=1" + originComment + "acme.web",
	}}}}}
	for _, text := range []string{
		"posix_spawn failed\npip failed at the package acme-sdk",
		"No matching distribution found for Acme_SDK",
		"Could not find a version that satisfies the requirement other (from acme-sdk) (from versions: none)",
		"The conflict is caused by:\n    The user requested jinja2<3\n    acme-sdk[all] 1.0 depends on jinja2>=3",
	} {
		got := r.withOrigins(t.Context(), &File{}, errors.New(text)).Error()
		if !strings.Contains(got, "acme.cloud") || strings.Contains(got, "acme.web") {
			t.Errorf("want only acme.cloud named, got:\n%s", got)
		}
	}
}
