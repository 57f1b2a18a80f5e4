package plugins

import (
	"os"
	"path/filepath"
	"testing"
)

var flattenedCases = map[string]string{
	"[]":                                    "[]",
	"[1, [2.5, [none, []]]], true, 2 ** 70": "[1, 2.5, None, True, 1180591620717411303424]",
	"' a ', ['b c', '']":                    "['a', 'b c', '']",
	"[1, 'None', 2], 3, 'null', 4":          "[1, 3]",
	"1, [['None']], 2":                      "[1]",
	"1, ' None', 2":                         "[1, 2]",
	"[{'k': [' a ', [1]]}], {}":             "[{'k': [' a ', [1]]}, {}]",
	"[1, 2] | map('string')":                "['1', '2']",
}

func TestFlattenedNeedsNoPython(t *testing.T) {
	h := New(Options{
		VersionIn: func(_, _, _ string) bool { return true },
		Routed:    func(_, _ string) string { return flattenedLookup },
	})
	defer h.Close()
	for terms, want := range flattenedCases {
		if got := rendered(t, h, "q('flattened', "+terms+")"); got != want {
			t.Errorf("%s: got %s, want %s", terms, got, want)
		}
	}
	h.kinds["lookup"] = true
	if h.isFlattened("flattened") || !h.isFlattened(flattenedLookup) {
		t.Error("a project's own lookups must hide the short name, and only that")
	}
	if New(Options{VersionIn: func(_, _, _ string) bool { return false }}).isFlattened(flattenedLookup) {
		t.Error("an unknown version is not left to Python")
	}
}

func TestFlattenedIsThePythonPlugin(t *testing.T) {
	root := os.Getenv("VOLANT_TEST_COLLECTIONS")
	if root == "" {
		t.Skip("no collections: set VOLANT_TEST_COLLECTIONS")
	}
	dir := filepath.Join(root, "ansible_collections/community/general")
	python, _ := project(t)
	python.opt.Collections, python.opt.CollectionDir = []string{root}, func(string) string { return dir }
	opt := python.opt
	opt.VersionIn = func(_, _, _ string) bool { return true }
	native := New(opt)
	defer native.Close()
	cases := []string{"[(1, 2), 3]", "[1, nope]", "nope", "[{'k': nope}]", "[{'k': omit}]", "[omit, 1]", "1, option=2", "{1: 2}", "{'k': {1: (2,)}}"}
	for terms := range flattenedCases {
		cases = append(cases, terms)
	}
	for _, terms := range cases {
		expr := "q('" + flattenedLookup + "', " + terms + ")"
		if got, want := rendered(t, native, expr), rendered(t, python, expr); got != want {
			t.Errorf("%s: got %s, want %s", terms, got, want)
		}
	}
}
