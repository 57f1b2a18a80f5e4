package rules

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// avoided maps words and phrases that user-facing text must not contain to their replacements.
var avoided = map[string]string{
	"agree": "approve", "agreed": "approved", "anew": "again", "as it should be": "in sync", "as they should be": "in sync",
	"begun": "started", "by itself": "automatically", "by themselves": "automatically", "counts more": "overrides",
	"folder": "directory", "folders": "directories", "goes on": "continues", "is no": "is not a",
	"mend": "fix", "mended": "fixed", "mends": "fixes", "mistake": "error", "mistakes": "errors",
	"need a look": "need attention", "needs a look": "needs attention", "not done": "failed", "notices": "notifications",
	"on record": "recorded", "people": "users", "processor time": "CPU time", "shut out": "evicted",
	"somebody": "a user", "whoever": "anyone who",
}

// releasedNames are JSON keys, stored values, audit actions, tables and columns that keep an avoided word. They
// may be quoted as code, be a whole string, or be used in the store's SQL.
var releasedNames = []string{"begun", "notices", "people", "server shut out", "shut out", "somebody"}

// mirrored is a message of Jinja, which Volant reproduces.
const mirrored = "You probably made a nesting mistake."

// ordinaryIsNo are the words before and after "is no" that make it ordinary English.
var ordinaryIsNo = []string{"there", "longer", "more", "larger", "faster", "slower"}

var (
	wordPattern  = regexp.MustCompile(`[\w$@/=<-]*\w(?:[./=:-]+\w+)*|[.,:;|"\x60]`) // a path, option or identifier is one word
	quotedString = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|'[^'\n]*'`)
	scriptNotes  = regexp.MustCompile(`(?m)(?s:""".*?""")|(?:^|[ \t])(?:#|//)(?: .*)?$`)
	htmlMarkup   = regexp.MustCompile(`(?s)\{\{.*?\}\}|<(?:\{\{.*?\}\}|[^<>])*>`)
)

// avoidedIn returns the avoided phrases of a text, each with the number of lines before it.
func avoidedIn(text string) (phrases []string, lines []int) {
	for _, name := range releasedNames {
		text = strings.ReplaceAll(strings.ReplaceAll(text, "`"+name+"`", "."), `"`+name+`":`, ".")
	}
	text = strings.ToLower(text)
	spans := wordPattern.FindAllStringIndex(text, -1)
	words := make([]string, len(spans))
	for i, s := range spans {
		words[i] = text[s[0]:s[1]]
	}
	for i := range words {
		phrase := ""
		for _, word := range words[i:min(i+4, len(words))] {
			phrase = strings.TrimPrefix(phrase+" "+word, " ")
			if avoided[phrase] == "" {
				continue
			}
			around := words[max(i-1, 0):min(i+3, len(words))]
			if phrase != "is no" || !slices.ContainsFunc(around, func(w string) bool { return slices.Contains(ordinaryIsNo, w) }) {
				phrases, lines = append(phrases, phrase), append(lines, strings.Count(text[:spans[i][0]], "\n"))
			}
		}
	}
	return phrases, lines
}

// prose returns a string from a program if users may read it. A single word in lower case is a key or a stored value.
func prose(s string) string {
	if !strings.ContainsAny(s, " \t") && s == strings.ToLower(s) || slices.Contains(releasedNames, s) {
		return ""
	}
	return s
}

// quotedProse returns the quoted strings of some code, on their original lines.
func quotedProse(code string) string {
	lines := strings.Split(code, "\n")
	for i, line := range lines {
		lines[i] = " "
		for _, s := range quotedString.FindAllString(line, -1) {
			lines[i] += prose(s[1:len(s)-1]) + " | "
		}
	}
	return strings.Join(lines, "\n")
}

// userText returns what users read of a file that is not Go, on its original lines.
func userText(path, content string) string {
	switch filepath.Ext(path) {
	case ".html":
		return htmlMarkup.ReplaceAllStringFunc(content, func(markup string) string {
			if strings.HasPrefix(strings.TrimLeft(markup, "{- "), "/*") {
				return strings.Repeat("\n", strings.Count(markup, "\n"))
			}
			return quotedProse(markup)
		})
	case ".sh", ".py", ".js", ".json", ".yml":
		return quotedProse(scriptNotes.ReplaceAllStringFunc(content, func(note string) string {
			return strings.Repeat("\n", strings.Count(note, "\n"))
		}))
	}
	return content
}

// userFiles are the files with user-facing text, other than Go.
var userFiles = []string{
	"README.md", "CHANGELOG.md", "SECURITY.md", "docs/*.md", "docs/reference/*.md", "contrib/*.*", "scripts/demo.sh", "scripts/needs.sh", "scripts/dist/*.sh",
	"bootstrap/*.sh", "controller/project/plugins/*.py", "controller/server/relay/*.sh", "controller/server/web/ui/templates/*", "controller/server/web/ui/static/*.js",
	"hostagent/python/*.py", "internal/*/*.sh", "contrib/helm/volant/*.*", "contrib/helm/volant/*/*",
}

// TestVocabulary keeps unconventional words out of messages, help, pages and the manual.
func TestVocabulary(t *testing.T) {
	check := func(path string, line int, text string) {
		phrases, lines := avoidedIn(text)
		for i, phrase := range phrases {
			if strings.Contains(path, "/store/") && slices.Contains(releasedNames, phrase) {
				continue
			}
			t.Errorf("%s:%d: want a word such as %q instead of %q", path, line+lines[i], avoided[phrase], phrase)
		}
	}
	set, files := parsed(t)
	for path, f := range files {
		if top(path) == "e2e" || top(path) == "bench" || strings.HasSuffix(f.Name.Name, "test") {
			continue
		}
		ast.Inspect(f, func(n ast.Node) bool {
			lit, ok := n.(*ast.BasicLit)
			if !ok || lit.Kind != token.STRING {
				return true
			}
			text, _ := strconv.Unquote(lit.Value) // it was parsed
			switch {
			case strings.HasPrefix(lit.Value, "`") && strings.Contains(text, `:"`) && !strings.Contains(text, "\n"):
				tag := reflect.StructTag(text)
				text = tag.Get("help") + " | " + tag.Get("doc")
			case strings.Contains(text, mirrored):
				return true
			case strings.HasPrefix(text, "#!"):
				text = userText(".sh", text)
			}
			if text = prose(text); text != "" {
				check(path, set.Position(lit.Pos()).Line, text)
			}
			return true
		})
	}
	for _, pattern := range userFiles {
		paths, err := fs.Glob(os.DirFS("."), pattern)
		if err != nil || len(paths) == 0 {
			t.Errorf("want files that match %s, got none and %v", pattern, err)
		}
		for _, path := range paths {
			content, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			check(path, 1, userText(path, string(content)))
		}
	}
}

func TestVocabularyTellsProseFromCode(t *testing.T) {
	for _, c := range []struct{ file, content, want string }{
		{"a.md", "The run has begun. It goes\non.", "begun,goes on"},
		{"a.md", "`begun` is a key, /api/v1/notices a route, and volant_notices_total a metric. We recommend it.", ""},
		{"a.md", "There is no file. It is no longer used. The default is `no`. This is no name.", "is no"},
		{"a.html", `{{/* a "big mistake" */}}<a href="/notices" class="people">{{.Begun}}</a>`, ""},
		{"a.html", `<th title="Needs a look">Begun</th>{{template "button" "Mend"}}`, "needs a look,begun,mend"},
		{"a.sh", "# a \"big mistake\"\nfolder=x; echo \"no such folder\" # by itself", "folder"},
	} {
		if got, _ := avoidedIn(userText(c.file, c.content)); strings.Join(got, ",") != c.want {
			t.Errorf("%q: want %q, got %q", c.content, c.want, got)
		}
	}
}
