package template_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/lang/template"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

// pythonDates prints a time in each format, the time that Python reads from that text, and that
// time in the same format.
const pythonDates = `
import datetime, locale, sys, time
locale.setlocale(locale.LC_ALL, "")
for layout in sys.argv[1:]:
    text = time.strftime(layout, time.gmtime(1772384645))
    read = datetime.datetime.strptime(text.replace("GMT", "UTC"), layout)
    print(text, read.isoformat(), read.strftime(layout), sep="|")
`

// templateDates does the same for one format.
const templateDates = `{%% set text = %[1]q | strftime(1772384645, utc=true) %%}` +
	`{%% set read = text | replace("GMT", "UTC") | to_datetime(%[1]q) %%}{{ text }}|{{ read.isoformat() }}|{{ read.strftime(%[1]q) }}`

func TestDatesFollowTheLocaleAsInPython(t *testing.T) {
	testneed.SystemTier(t) // compiling a locale takes seconds
	testneed.Programs(t, "localedef", "locale", "python3")
	dir := t.TempDir()
	t.Setenv("LOCPATH", dir)
	layouts := []string{"%A %d %B %Y", "%a %b %d %Y", "%x", "%X", "%c", "%I:%M%p", "%%c %Y"}
	for _, language := range []string{"C", "en_US", "en_GB", "de_DE", "fr_FR"} {
		name := language + ".UTF-8"
		if out, err := exec.CommandContext(t.Context(), "localedef", "-i", language, "-f", "UTF-8", filepath.Join(dir, name)).CombinedOutput(); err != nil {
			t.Fatalf("compiling %s: %v\n%s", name, err, out)
		}
		t.Setenv("LC_ALL", name)
		out, err := exec.CommandContext(t.Context(), "python3", append([]string{"-c", pythonDates}, layouts...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("running Python with %s: %v\n%s", name, err, out)
		}
		lines := strings.Split(string(out), "\n")
		for i, layout := range layouts {
			source := fmt.Sprintf(templateDates, layout)
			got, _, err := template.New(template.Options{}).Scope(t.Context(), varMap{value.NewDict(0), nil}, template.ScopeOptions{}).Render(op(source))
			if err != nil || value.Str(got) != lines[i] {
				t.Errorf("%s in %s: got %v, %v; want %s", layout, name, got, err, lines[i])
			}
		}
	}
}
