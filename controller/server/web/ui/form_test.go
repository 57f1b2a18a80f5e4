package ui

import (
	"net/http"
	"strings"
	"testing"
)

func TestOnlyEmptyJSONIsAForm(t *testing.T) {
	for body, accepted := range map[string]bool{"{}": true, "{}\n": true, `{"hold": true}`: false, "{": false} {
		fields, err := readForm(http.Header{"Content-Type": {"application/json"}}, strings.NewReader(body))
		if (err == nil) != accepted || len(fields) > 0 {
			t.Errorf("%q: got %v, %v; want no fields, and accepted: %t", body, fields, err, accepted)
		}
	}
}
