package packages

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"volant/hostagent/python/coretest"
)

func TestParsePipNormalizesOrHandsBack(t *testing.T) {
	for in, want := range map[string]string{
		"a": "a", " A.b_c ": "A.b_c", "a>=1": "a>=1", "a >= 1 , <2": "a<2,>=1", "a[y, x]==1.*": "a[x,y]==1.*", "a~=1.2rc1": "a~=1.2rc1",
		"/x/y": "/x/y", "git+https://e.org/x@v1": "git+https://e.org/x@v1",
		"a==*": "back", "a~=1": "back", "a>1.*": "back", "a;x": "back", "a @ http://x": "back", "": "back", "a b": "back", "a==1,==1": "back", "a===1": "back", "a==1+x": "back",
		"distribute": "back", "a[x,x]": "back", "a[]": "back",
	} {
		p, err := parsePip(in)
		got := "back"
		if err == nil {
			got = p.text
		}
		if got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

func TestPipNamesAreSplitByRequirement(t *testing.T) {
	for in, want := range map[string]string{
		"django>1.11.1|<1.11.3|ipaddress|x>1|<2": "django>1.11.1,<1.11.3|ipaddress|x>1,<2",
		"a>1,<2,b":                               "a>1,<2|b",
		"a[x,y]>1,c":                             "a[x,y]>1|c",
		"a[x|y]|c":                               "a[x,y]|c",
		"":                                       "",
	} {
		if got := strings.Join(pipNames(strings.Split(in, "|")), "|"); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

func TestPipSpecifiersMatchVersions(t *testing.T) {
	for in, want := range map[string]string{
		"a 1": "yes", "a==1 1.0": "yes", "a==1.0.0 1": "yes", "a==1.1 1": "no", "a==1.* 1.5.2": "yes", "a==1.* 10": "no", "a!=1.* 1": "no", "a>=1.9 1.10": "yes", "a<2,>1 1.5": "yes",
		"a<2,>1 1.0": "no", "a~=1.4.2 1.4.9": "yes", "a~=1.4.2 1.5": "no", "a~=1.4 1.9": "yes", "a~=1.4 2.0": "no", "a>=1 1.0rc1": "unsure", "a==1rc1 1": "unsure", "a x": "yes",
	} {
		words := strings.Fields(in)
		p, err := parsePip(words[0])
		must(t, err)
		takes, ok := p.takes(words[1])
		got := map[bool]string{true: "yes", false: "no"}[takes]
		if !ok {
			got = "unsure"
		}
		if got != want {
			t.Errorf("%s: %s, want %s", in, got, want)
		}
	}
}

// TestPipTextIsPackagings has the packaging library write what parsePip writes.
func TestPipTextIsPackagings(t *testing.T) {
	const script = "import sys\nfrom packaging.requirements import Requirement\nfor l in sys.argv[1:]:\n    r = Requirement(l)\n    print(str(r), r.specifier.contains('1.10.0', prereleases=True))"
	in := []string{"a", "A.b_c", "a>=1", "a >= 1 , <2,!=1.5", "a[y, x]==1.*", "a~=1.2", "a [z] <3, >1.9, ~=1.10", "a==1.10", "a!=1.1.*", "a<1.9", "a>1.10"}
	out, err := exec.Command(coretest.Find(t).Python, append([]string{"-c", script}, in...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("expected ansible-core's interpreter to have packaging: %v: %s", err, out)
	}
	for i, line := range strings.Split(strings.TrimSpace(string(out)), "\n") {
		p, err := parsePip(in[i])
		must(t, err)
		takes, ok := p.takes("1.10.0")
		if got := fmt.Sprint(p.text, " ", map[bool]string{true: "True", false: "False"}[takes && ok]); got != line {
			t.Errorf("%s: %s, want %s", in[i], got, line)
		}
	}
}

func FuzzParsePip(f *testing.F) {
	f.Add("a[x,y]>=1.0,<2", "1.5")
	f.Fuzz(func(t *testing.T, s, version string) {
		pipNames([]string{s, version})
		p, err := parsePip(s)
		if err != nil {
			return
		}
		_, _ = p.takes(version)
		again, err := parsePip(p.text)
		if err != nil || again.text != p.text || again.name != p.name {
			t.Errorf("%q is written %q, which is not read so", s, p.text)
		}
	})
}
