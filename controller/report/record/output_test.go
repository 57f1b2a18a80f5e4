package record

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// TestEncodedSecretsAreHidden expects a secret to be hidden in the output of filters.
func TestEncodedSecretsAreHidden(t *testing.T) {
	s := &Secrets{masking.New()}
	s.Add(`a/K7 M'D"E\N+<ü>=`, "abcd&efgh")
	for filter, text := range map[string]string{
		"urlencode":       `a/K7%20M%27D%22E%5CN%2B%3C%C3%BC%3E%3D`,
		"urlencode, dict": `a%2FK7+M%27D%22E%5CN%2B%3C%C3%BC%3E%3D`,
		"quote":           `a/K7 M'"'"'D"E\N+<ü>=`,
		"to_json":         `a/K7 M'D\"E\\N+<\u00fc>=`,
		"tojson":          `a/K7 M\u0027D\"E\\N+\u003c\u00fc\u003e=`,
		"to_json | quote": `a/K7 M'"'"'D\"E\\N+<\u00fc>=`,
		"to_yaml":         `a/K7 M''D"E\N+<ü>=`,
		"string, list":    `a/K7 M\'D"E\\N+<ü>=`,
		"escape":          `a/K7 M&#39;D&#34;E\N+&lt;ü&gt;=`,
		"regex_escape":    `a/K7\ M'D"E\\N\+<ü>=`,
		"upper":           `ABCD&EFGH`,
		"b64encode":       `YWJjZCZlZmdo`,
		"b64encode, wide": `YQBiAGMAZAAmAGUAZgBnAGgA`,
	} {
		if got := s.Hide(text); got != Hidden {
			t.Errorf("%s: got %q, want it hidden", filter, got)
		}
	}
	if got := s.Hide("https://example.com/?token=abcd&efgh"); strings.Contains(got, "efgh") {
		t.Errorf("got %q, want the whole secret hidden", got)
	}
}

// TestLargeResultIsCutButKeepsKeys expects the start of a large result, the count of the rest, and the keys after it.
func TestLargeResultIsCutButKeepsKeys(t *testing.T) {
	const n = 200_000
	list, dict := &value.List{}, value.NewDict(n)
	for i := range n {
		list.Items = append(list.Items, fmt.Sprint("line ", i))
		dict.Set(fmt.Sprint("line ", i), true)
	}
	for marker, large := range map[string]any{" items more)": list, " keys more)": dict} {
		body := (&Secrets{}).body(value.DictOf("lines", large, "rc", int64(7), "_ansible_verbose_always", true))
		v, _ := decode(body).(*value.Dict)
		if !json.Valid(body) || len(body) > maxBrief || v.Lookup("rc") != int64(7) || !v.Bool("_ansible_verbose_always") {
			t.Fatalf("want bounded JSON with all keys, got %d bytes that end in %s", len(body), body[len(body)-100:])
		}
		if want := fmt.Sprint("(", n-strings.Count(string(body), `"line `), marker); !strings.Contains(string(body), want) {
			t.Errorf("want %q, got %s", want, body[len(body)-100:])
		}
		message := detailOf(&TaskReport{Action: "debug"}, &Result{Outcome: ".", Result: body}).Message
		if !strings.Contains(message, "line 0") || !strings.Contains(message, marker) || !strings.Contains(message, " bytes more)") || len(message) > 2*maxText {
			t.Errorf("want the start and both counts, got %d bytes that end in %s", len(message), message[max(0, len(message)-300):])
		}
	}
}

// TestPrintableReplacesControls expects carriage returns to end lines, and other controls to be replaced.
func TestPrintableReplacesControls(t *testing.T) {
	if got, want := Printable("empty password\r\n10%\r20%\r\r\n\x1b[2J\u009bend\r"), "empty password\n10%\n20%\n?[2J?end"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	var out strings.Builder
	w := &FilterWriter{W: &out, Filter: PrintableJSON}
	for _, b := range []byte("\"ü\u009b\u202e\"\n") {
		if _, err := w.Write([]byte{b}); err != nil {
			t.Fatal(err)
		}
	}
	if want := `"ü\u009b\u202e"` + "\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

// TestReplayKeepsOnlyOwnColors expects no escape of a record on the terminal, and the display's colors.
func TestReplayKeepsOnlyOwnColors(t *testing.T) {
	const bad = "\x1b]0;x\a\x1b[8m"
	var out strings.Builder
	d := events.NewDisplay(&out, &out, nil)
	d.Color, d.Filter = true, Printable
	p := &Replay{Bus: events.NewBus(events.NewScreen(d), events.NewDefault(d, events.DefaultOptions{ShowOK: true}))}
	diff := value.DictOf("before", bad, "after", "new\n", "before_header", bad, "prepared", bad, "src_larger", bad)
	for _, l := range []Line{
		&Play{Name: bad, Hosts: []string{bad}}, &Task{ID: 1, Name: bad},
		&Result{Task: 1, Host: bad, Outcome: "c", ShowDiff: true, Result: (&Secrets{}).body(value.DictOf("changed", true, "diff", diff))},
		&Result{Task: 1, Host: bad, Outcome: "f", Error: &Text{Msg: bad}, Warnings: []*Text{{Msg: bad}}},
		&Message{Kind: "output", Text: bad}, &Recap{Hosts: []*HostRecap{{Host: bad, Changed: 1}}},
	} {
		p.Line(l)
	}
	got := out.String()
	if strings.Contains(got, "\x1b]") || strings.Contains(got, "\x1b[8m") || strings.Contains(got, "\a") || strings.Contains(got, "?[0m") {
		t.Errorf("want no foreign escapes, got %q", got)
	}
	for _, own := range []string{"\x1b[0;32m+new", "\x1b[0;33mchanged=1"} {
		if !strings.Contains(got, own) {
			t.Errorf("want %q in %q", own, got)
		}
	}
}
