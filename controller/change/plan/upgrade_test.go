package plan

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestSentencesOfEarlierPlansBecomeFields(t *testing.T) {
	const long = "The end of a long argument is hidden."
	for _, earlier := range earlierWithheld {
		for _, c := range []struct{ before, after string }{{}, {before: "It follows a command. "}, {after: " " + long}} {
			text := c.before + earlier.sentence + c.after
			stored := &Plan{Salt: []byte("salt"), Report: Report{Entries: []Entry{{Reason: text}}}}
			stored.Options.Playbooks = []string{"site.yml"}
			p, err := Decode(stored.Encode())
			if err != nil {
				t.Fatal(err)
			}
			e := p.Report.Entries[0]
			if e.Withheld != earlier.withheld || e.Shortened != (c.after != "") || e.Reason != strings.TrimSpace(c.before) {
				t.Errorf("%q: got %+v", text, e)
			}
			if p.Digest() != stored.Digest() {
				t.Errorf("%q: the digest has changed, so approvals would not hold", text)
			}

			output, err := json.Marshal(p.Report.Document().Entries[0])
			var shown Entry
			if err != nil || json.Unmarshal(output, &shown) != nil || shown.Reason != text || shown.Withheld != "" || shown.Shortened {
				t.Errorf("%q: got the output %s, %v", text, output, err)
			}
		}
	}
}
