package yaml

import (
	"cmp"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	yamlv4 "go.yaml.in/yaml/v4"
)

// commonForms has each form that composeCommon must read itself.
var commonForms = []string{
	"---\n# comment\n- hosts: all # comment\n  tasks:\n  - name: a b\n    ping:\n\n  -\n    - - x\n      - y\n  -\n...\n",
	"a:\n  b:\n    - c: 1\n      d:\n  'e f' : -1\n\"g\":\n  text\nh: a:b #c\ni: a#b\nj:",
	"when: a and\n  b\n\n  - or 'c'\n# comment\nnext: é\né: [ü, {ö: ä}]\n",
	"a: 'it''s \t \n\n  folded\n  twice'\nb: \"\\\"\\\\\\n\\t\\/\\ \\r \\\n   joined \n here\"\nc: ''\n",
	"a: |\n\n  one\n   two\n\n  # three\n \nb: >- # comment\n  one\n  two\n\n  three\n    more\n  \tfour\n  five\n # comment\nc: |+\n  kept\n\n",
	"- >\n  one\n     \n  two\n- a: |-\n    x\n  b:\n    >+\n   y\n",
	"- {a: b, 'c': [d, \"e\", -1, http://f], g: {}, }\n- [\n  a, # comment\n  [], b c\n  ]\n- k: [\n    a,\n  ]\n",
	"{a: [1, 2]}", "plain\ntext", "'quoted'\n", "  - indented\n  - list\n", "<<: {a: 1}\n=: ~\n",
}

// describeNode lists all that the constructor reads of untagged nodes.
func describeNode(out *strings.Builder, n *yamlv4.Node) {
	fmt.Fprintf(out, "(%d %d:%d style %d %q%s", n.Kind, n.Line, n.Column, n.Style, n.Value, n.Anchor)
	for _, child := range n.Content {
		describeNode(out, child)
	}
	out.WriteString(")")
}

// checkCommon compares composeCommon with go-yaml, and reports whether it has read the text.
func checkCommon(t *testing.T, text string) bool {
	t.Helper()
	data, err := readable([]byte(text))
	if err != nil {
		return false
	}
	root := composeCommon(string(data))
	if root == nil {
		return false
	}
	documents, err := compose(data, true)
	if err != nil || len(documents) != 1 {
		t.Fatalf("%q was read, but go-yaml has %d documents and the error %v", text, len(documents), err)
	}
	var got, want strings.Builder
	describeNode(&got, root)
	describeNode(&want, documents[0].Content[0])
	if got.String() != want.String() {
		t.Fatalf("%q:\n got %s\nwant %s", text, &got, &want)
	}
	return true
}

func TestCommonFormsNeedNoGoYAML(t *testing.T) {
	for _, text := range commonForms {
		if !checkCommon(t, text) {
			t.Errorf("%q was left to go-yaml", text)
		}
	}
}

// Comments, which fill most defaults files, cost no allocation.
func TestLoadAllocatesOnlyForValues(t *testing.T) {
	data := []byte(strings.Repeat("# comment\n\n", 1000) + "a: b\n")
	if n := testing.AllocsPerRun(5, func() { _, _ = Load(data, Options{}) }); n > 25 {
		t.Errorf("%v allocations", n)
	}
}

func TestCommonFormsAtTheirLimits(t *testing.T) {
	checkCommon(t, "'a marker in\n---\t\nquotes'\n")
	for _, n := range []int{maxCommonDepth, maxCommonKey, 1100, 20000} {
		for _, text := range []string{
			strings.Repeat("- ", n) + "a", strings.Repeat("[", n) + strings.Repeat("]", n),
			strings.Repeat("k", n) + ": a", "{" + strings.Repeat("k", n) + ": a}", "a: b\nk" + strings.Repeat(" ", n) + ": a",
		} {
			checkCommon(t, text)
		}
	}
}

// edited returns one of the common forms after a few random edits.
func edited(r *rand.Rand) string {
	pieces := strings.Split("\n,\n,\n ,\n  ,\n    , , ,  ,\t,-,- ,:,: ,:\n,#, #,?,? ,[,],{,},',\",\\,|,>,+,1,a,é,&a ,*a,!,%,---,...,\n---\n,\r,\u2028", ",")
	pieces = append(pieces, ",", ", ", "", "", "")
	text := commonForms[r.IntN(len(commonForms))]
	if r.IntN(4) == 0 {
		text = ""
	}
	for range 1 + r.IntN(cmp.Or(min(len(text), 3), 12)) {
		at := r.IntN(len(text) + 1)
		end := min(at+[]int{0, 0, 0, 1, 2, r.IntN(60)}[r.IntN(6)], len(text))
		text = text[:at] + pieces[r.IntN(len(pieces))] + text[end:]
	}
	return text
}

func TestEditedFormsAreReadAsByGoYAML(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	read := 0
	for range 20000 {
		if checkCommon(t, edited(r)) {
			read++
		}
	}
	if read < 4000 {
		t.Errorf("only %d texts were compared", read)
	}
}

func FuzzCommonForms(f *testing.F) {
	for _, text := range commonForms {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { checkCommon(t, text) })
}

// projectFiles returns the YAML files below CHECKOUTS, as in bench/public, or else those of bench.
func projectFiles(tb testing.TB) (texts []string) {
	tb.Helper()
	err := filepath.WalkDir(cmp.Or(os.Getenv("CHECKOUTS"), "../../../bench"), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || (filepath.Ext(path) != ".yml" && filepath.Ext(path) != ".yaml") {
			return err
		}
		data, err := os.ReadFile(path)
		texts = append(texts, string(data))
		return err
	})
	if err != nil {
		tb.Fatal(err)
	}
	return texts
}

func TestProjectFilesAreReadAsByGoYAML(t *testing.T) {
	var read, all int
	for _, text := range projectFiles(t) {
		if all += len(text); checkCommon(t, text) {
			read += len(text)
		}
	}
	if t.Logf("%d of %d bytes are in common forms", read, all); read < all/2 {
		t.Error("most files were left to go-yaml")
	}
}

func BenchmarkLoadProjects(b *testing.B) {
	texts, size := projectFiles(b), 0
	for _, text := range texts {
		size += len(text)
	}
	b.SetBytes(int64(size))
	b.ReportAllocs()
	for b.Loop() {
		for _, text := range texts {
			_, _ = Load([]byte(text), Options{Trusted: true}) // some are templates
		}
	}
}
