package sshconfig

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

// TestTableCoversSSH expects a row for each keyword that the installed ssh prints, and for each
// option in its usage.
func TestTableCoversSSH(t *testing.T) {
	testneed.Programs(t, "ssh")
	a, err := ask(t.Context(), "ssh", Question{Host: "host", Args: []string{"-F", "none"}})
	if err != nil {
		t.Fatal(err)
	}
	for keyword := range a.Values {
		if k := Lookup(keyword); k == nil {
			t.Errorf("Keywords lacks %s", keyword)
		} else if (k.Selects || k.Confines || k.Support == Refused) && a.On(keyword) {
			t.Errorf("expected the default of %s, %q, to ask for nothing", k.Name, a.First(keyword))
		}
	}

	usage, _ := exec.CommandContext(t.Context(), "ssh").CombinedOutput() // it exits with 255
	groups := regexp.MustCompile(`\[-(\w+)( ?)`).FindAllStringSubmatch(string(usage), -1)
	if len(groups) < 10 {
		t.Fatalf("expected the usage of ssh, got %s", usage)
	}
	for _, group := range groups {
		for _, letter := range []byte(group[1]) {
			if o := LookupOption(letter); o == nil || o.Argument != (group[2] != "") {
				t.Errorf("expected a row for %q in the usage, got %+v for -%c", group[0], o, letter)
			}
		}
	}
}

// TestOptionsStandForTheirKeywords expects ssh to treat each option as it treats its keyword.
func TestOptionsStandForTheirKeywords(t *testing.T) {
	testneed.Programs(t, "ssh")
	arguments := map[byte]string{
		'c': "aes128-ctr", 'm': "hmac-sha2-256", 'e': "x", 'i': os.DevNull, 'L': "1:a:2", 'R': "1:a:2", 'D': "1", 'p': "2", 'w': "1",
	}
	for _, o := range Options {
		if o.Keyword == "" {
			continue
		}
		option, value := []string{"-" + string(o.Letter)}, o.Value
		if o.Argument {
			argument := cmp.Or(arguments[o.Letter], "word")
			option, value = append(option, argument), cmp.Or(value, strings.Replace(argument, ":", " ", 1))
		}
		long, err := ask(t.Context(), "ssh", Question{Host: "host", Args: []string{"-F", "none", "-o", o.Keyword + "=" + value}})
		if o.Keyword == "tag" && err != nil { // before OpenSSH 9.4
			continue
		}
		short, shortErr := ask(t.Context(), "ssh", Question{Host: "host", Args: append(option, "-F", "none")})
		if err != nil || shortErr != nil || Lookup(o.Keyword) == nil {
			t.Errorf("-%c: expected a keyword of ssh, got %v and %v", o.Letter, err, shortErr)
			continue
		}
		// ask adds -v, and OpenSSH 10.5 prints the value of -C as UNKNOWN.
		isComparable := o.Keyword != "loglevel" && o.Keyword != "compression"
		if got, want := short.Values[o.Keyword], long.Values[o.Keyword]; want == nil || (isComparable && !slices.Equal(got, want)) {
			t.Errorf("-%c: expected %s to be %q, got %q", o.Letter, o.Keyword, want, got)
		}
	}
}

// newerSSH stands for a release with the keyword Future, whose default is "no".
const newerSSH = `#!/bin/sh
echo hostname host
[ "$2" = none ] || { echo "debug1: Reading configuration data $2" >&2; grep '^future ' "$2"; } || unset=1
[ "$2" != none ] && [ -z "$unset" ] || echo future no
`

func TestUnknownKeywordCountsOnlyIfChanged(t *testing.T) {
	program := filepath.Join(t.TempDir(), "ssh")
	if err := os.Chmod(write(t, program, newerSSH), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	for config, want := range map[string]string{
		"":                                   "",
		"future no":                          "",
		"future yes":                         "future",
		"Match exec true\nUser x":            "",
		"Match exec true\nfuture yes":        "future",
		"Unprinted yes":                      "unprinted",
		"Host other\nUnprinted yes":          "",
		"IgnoreUnknown Un*\nUnprinted yes":   "",
		"Protocol 2\nKeepAlive yes":          "",
		"IgnoreUnknown future\nfuture yes\n": "future",
	} {
		file := write(t, filepath.Join(t.TempDir(), "config"), config+"\n")
		a, err := new(Source).Answer(t.Context(), program, Question{Host: "host", Args: []string{"-F", file}})
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := a.Selecting(); got != want || a.Confining() != want {
			t.Errorf("%q: expected %q to select and to confine, got %q and %q", config, want, got, a.Confining())
		}
	}
}

func TestWithoutFlag(t *testing.T) {
	const line, want = "-n -Cnq -nlname -l -n -o User=n -nl n", "-Cq -lname -l -n -o User=n -l n"
	if got := strings.Join(WithoutFlag(strings.Fields(line), 'n'), " "); got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}
