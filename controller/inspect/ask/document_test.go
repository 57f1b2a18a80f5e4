package ask

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the table of docs/reference/ask.md")

// TestDocument: the manual has the grammar, and its examples can be read.
func TestDocument(t *testing.T) {
	table := "| question | example | asks |\n| --- | --- | --- |\n"
	for _, f := range Forms {
		table += "| " + f.Form + " | `" + f.Example + "` | " + f.Asks + " |\n"
		if _, err := Parse(f.Example); err != nil {
			t.Errorf("%s: %v", f.Example, err)
		}
	}
	const file = "../../../docs/reference/ask.md"
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(b), table) {
		return
	}
	if !*update {
		t.Fatal("docs/reference/ask.md has another table of questions: go test ./controller/inspect/ask -run Document -update")
	}
	head, rest, _ := strings.Cut(string(b), "## Questions\n\n")
	_, rest, _ = strings.Cut(rest, "\n\n")
	if err := os.WriteFile(file, []byte(head+"## Questions\n\n"+table+"\n"+rest), 0o644); err != nil {
		t.Fatal(err)
	}
}
