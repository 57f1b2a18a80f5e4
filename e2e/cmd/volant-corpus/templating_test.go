package main

import (
	"strings"
	"testing"
)

// mended are cases of bugs of 2.19 that later releases do not have, nor Volant:
// first_found looks into files/.
var mended = []string{"lk-1-432", "lk-1-467"}

// testdata/recorded.jsonl holds generated templates with what ansible-core
// 2.19.12 makes of them.
func TestRecorded(t *testing.T) {
	var out strings.Builder
	c := templatingCmd{Base: "testdata/base.json", Files: []string{"testdata/recorded.jsonl"}, Verbose: true, Skip: mended}
	failed, err := c.run(&out)
	if err != nil {
		t.Fatal(err)
	}
	if failed > 0 {
		t.Error(out.String())
	}
}
