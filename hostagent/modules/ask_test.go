package modules

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

func TestAskAnswersEachTerm(t *testing.T) {
	file := filepath.Join(t.TempDir(), "motd")
	if err := os.WriteFile(file, []byte("hello {{ x }}\n"), 0o640); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, file+".link"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		terms   string
		matches bool
		want    string
	}{
		{`[["file","` + file + `","",""]]`, true, "file, 0640 "},
		{`[["file","` + file + `","contains","\u007b{ x }"]]`, true, "contains it"},
		{`[["file","` + file + `","contains","bye"]]`, false, "does not"},
		{`[["file","` + file + `","<","3600"]]`, false, "changed on "},
		{`[["file","` + file + `",">","3600"]]`, true, "changed on "},
		{`[["file","` + file + `2","missing",""]]`, true, "there is none"},
		{`[["file","` + file + `*","missing",""]]`, false, "wildcards are not supported"},
		{`[["file","` + file + `.link","contains","hello"]]`, true, "contains it"},
		{`[["file","/","=","directory"],["kernel","","=","0.1"]]`, false, "/ directory"},
		{`[["kernel","",">","2.6"]]`, true, "."},
		{`[["moon","","",""]]`, false, "does not support queries about a moon"},
	} {
		res, err := Table["volant.fleet.ask"](t.Context(), &native.Env{Name: "volant.fleet.ask", Umask: -1}, value.DictOf("terms", c.terms))
		if err != nil {
			t.Fatal(err)
		}
		text, _ := res.Str("answer")
		cannot, _ := res.Str("unknown")
		if res.Lookup("matches") != c.matches || !strings.Contains(text+cannot, c.want) {
			t.Errorf("%s: %s", c.terms, value.Repr(res))
		}
	}
	res, err := Table["volant.fleet.ask"](t.Context(), &native.Env{Name: "volant.fleet.ask", Umask: -1}, value.DictOf("terms", "{}"))
	if err != nil || res.Lookup("failed") != true {
		t.Errorf("no list: %s, %v", value.Repr(res), err)
	}
}
