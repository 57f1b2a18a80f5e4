package runspec

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"volant/controller/server/model"
)

func TestResultsAreBounded(t *testing.T) {
	for size, want := range map[int]int{1: maxResults, 10_000: 6} {
		all := model.Results{Values: map[string]json.RawMessage{}}
		for i := range 500 {
			all.Values[fmt.Sprint("v", i)] = json.RawMessage(strings.Repeat("1", size))
		}
		if r := Passable(all, nil); len(r.Values) != want || len(r.Withheld) != maxWithheld+1 {
			t.Errorf("values of %d bytes: got %d and %d withheld, want %d and %d", size, len(r.Values), len(r.Withheld), want, maxWithheld+1)
		}
	}
}
