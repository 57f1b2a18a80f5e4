package generated

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"unicode/utf16"
)

// samples are tidy files, each with expressions that read it. FILE and ENCODING stand for its name and an encoding.
var samples = []struct {
	text   string
	parsed bool // as YAML, JSON or Python, whose errors about stray characters Volant words differently
	reads  []string
}{
	{"Zürich\nsecond line\n", false, []string{
		"query('file', FILE)", "query('file', FILE, lstrip=true, rstrip=false)", "query('unvault', FILE)", "query('password', 'files/' ~ FILE)",
		"query('lines', 'cat files/' ~ FILE)", "query('pipe', 'cat files/' ~ FILE, errors='ignore')", "lookup('file', lookup('first_found', ['none', 'files/' ~ FILE])).splitlines()",
	}},
	{"secret salt=abcdefgh\n", false, []string{"query('password', 'files/' ~ FILE)", "query('file', FILE) | map('b64encode')"}},
	{"#jinja2:trim_blocks:False\n{% if true %}\nZürich {{ 1 + 1 }}\n{% endif %}\n", true, []string{"query('template', 'files/' ~ FILE)"}},
	{"{% for i in [1, 2] %}\nZürich {{ i }}\n{% endfor %}\nend\n", false, []string{"query('template', 'files/' ~ FILE)"}},
	{"[main]\ncity = Zürich\n; comment\nlong: one\n  two\n\n  three\nempty =\n[other]\nkey=\"quoted\" ; more\n", false, []string{
		"query('ini', 'city', 'long', 'empty', 'none', section='main', file=FILE, encoding=ENCODING)",
		"query('ini', '.*', re=true, section='other', file=FILE, encoding=ENCODING, allow_no_value=true)",
	}},
	{"city=Zürich\n# comment\nuser.name = some one\n", false, []string{"query('ini', 'city', 'user.name', type='properties', file=FILE, encoding=ENCODING)"}},
	{"city,Zürich,1\nlong,\"one\ntwo\",2\n\"a, b\", c ,3\nlast,x,4\n", false, []string{
		"query('csvfile', 'city', 'long', 'a, b', file=FILE, delimiter=',', encoding=ENCODING)",
		"query('csvfile', 'last', 'none', file=FILE, delimiter=',', col=2, default='-', encoding=ENCODING)",
		"query('csvfile', '4', file=FILE, delimiter=',', keycol=2, col=0, encoding=ENCODING)",
	}},
	{"city: Zürich\nlong: |\n  one\n  two\n", true, []string{"lookup('file', FILE) | from_yaml"}},
	{"{\"city\": \"Zürich\",\n \"n\": 1}\n", true, []string{"lookup('file', FILE) | from_json"}},
}

// GenerateSaved makes a project whose lookups read files as editors and spreadsheets save them.
func GenerateSaved(seed uint64) *Project {
	g := &gen{r: rand.New(rand.NewPCG(seed, 44)), p: &Project{Args: []string{"site.yml"}}}
	tasks := L()
	for _, sample := range samples {
		for range 4 {
			text, encoding := g.saved(sample.text, sample.parsed)
			if g.chance(25) {
				encoding = g.pick("utf-8", "utf-8-sig", "latin-1", "cp1252", "ascii")
			}
			name := g.name("f")
			g.p.Text("files/"+name, text)
			for _, read := range sample.reads {
				read = strings.NewReplacer("FILE", "'"+name+"'", "ENCODING", "'"+encoding+"'").Replace(read)
				tasks.Add(M("debug", M("msg", "{{ ("+read+") | to_json }}"), "ignore_errors", true))
			}
		}
	}
	g.p.Doc("site.yml", L(M("hosts", "localhost", "gather_facts", false, "tasks", tasks)))
	return g.p
}

// saved changes the blank lines, line endings and encoding of a text. It also returns Python's name of the encoding.
func (g *gen) saved(text string, parsed bool) (content, encoding string) {
	switch n := g.r.IntN(10); {
	case n == 0:
		text = strings.TrimSuffix(text, "\n")
	case n == 1:
		text = "\n" + text + "\n \n"
	case n == 2 && !parsed:
		text = strings.ReplaceAll(text, "\n", g.pick("\n\n", " \n", "\t\n", "\u00a0\n", "\n ", "\f\n", "\u0085\n"))
	case n == 3 && !parsed:
		text += g.pick("\x1a", "\x00", "\u00a0", "\u2028x")
	}
	text = strings.ReplaceAll(text, "\n", g.pick("\n", "\n", "\r\n", "\r\n", "\r", "\r\r\n"))
	switch g.r.IntN(8) {
	case 0, 1:
		return "\ufeff" + text, g.pick("utf-8", "utf-8-sig")
	case 2, 3:
		var latin []byte
		for _, r := range text {
			latin = append(latin, byte(r))
		}
		return string(latin), g.pick("utf-8", "latin-1", "cp1252")
	case 4:
		order := g.pick("le", "be")
		var wide []byte
		for _, u := range utf16.Encode([]rune("\ufeff" + text)) {
			if order == "be" {
				u = u<<8 | u>>8
			}
			wide = append(wide, byte(u), byte(u>>8))
		}
		return string(wide), g.pick("utf-16", "utf-16", fmt.Sprintf("utf-16-%s", order))
	}
	return text, "utf-8"
}
