package record

import (
	"bytes"
	"strings"
	"testing"

	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
)

func TestShortSecretsOfAHostKeepTheRecordReadable(t *testing.T) {
	s := &Secrets{masking.New()}
	if err := s.RegisterFrom("evil", "e", "1", "stdout_lines"); err != nil {
		t.Fatal(err)
	}
	result := value.DictOf("changed", true, "attempts", int64(1), "stdout_lines", value.Strings("set"), "n", int64(1))
	for host, want := range map[string]string{
		"evil": `{"changed":true,"attempts":1,"stdout_lines":["s********t"],"n":"********"}`,
		"good": `{"changed":true,"attempts":1,"stdout_lines":["set"],"n":1}`,
	} {
		if got := string(s.of(host).body(result)); got != want {
			t.Errorf("the result of %s is %s, want %s", host, got, want)
		}
	}
}

func TestShortSecretsOfAHostAreHiddenInLabelsAndMessages(t *testing.T) {
	r := New(Run{}, &Secrets{masking.New()})
	noError(t, r.Secrets.RegisterFrom("b", "ZQb"))
	noError(t, r.Secrets.RegisterFrom("c", "ZQc"))
	task, hosts := &events.Task{ID: 1, Loop: true}, []string{"a", "b", "c"}
	r.Event(events.PlayStart{Play: &events.Play{Hosts: hosts}})
	r.Event(events.TaskStart{Task: task})
	for i, secret := range []string{"ZQb", "ZQb", "ZQc"} {
		for _, item := range []any{secret, value.DictOf("h", secret)} {
			r.Event(events.Item{Host: hosts[i], Task: task, Outcome: &events.Outcome{Status: events.OK, Value: value.DictOf("item", item)}})
		}
		r.Event(events.Result{Host: hosts[i], Task: task, Outcome: &events.Outcome{Status: events.OK, Value: value.DictOf()}})
	}
	r.Event(events.Include{File: "x.yml", Hosts: hosts, Label: "for ZQc"})
	r.Event(events.Message{Kind: events.TextMessage, Host: "b", Text: "said ZQb"})
	got := string(bytes.Join(r.early, []byte("\n")))
	const labels = `["********",{"h":"********"}]`
	for _, want := range []string{`"labels":` + labels, `"c":` + labels, "for ********", "said ********"} {
		if !strings.Contains(got, want) || strings.Contains(got, "ZQ") {
			t.Errorf("want %s and no secret in the record:\n%s", want, got)
		}
	}
}
