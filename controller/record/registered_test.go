package record

import (
	"testing"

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
