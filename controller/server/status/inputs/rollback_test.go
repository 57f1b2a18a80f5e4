package inputs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"volant/controller/report/record"
)

// viewOf parses hosts such as "a @web db=prod ~ansible_host=h6; b". A * marks a selected host, ~ a
// connection variable, and a host named - only declares groups.
func viewOf(text string) *View {
	l := record.Listing{Groups: map[string]string{}, Values: record.Values{}}
	var selected []string
	groups := map[string][]int{}
	values := map[[2]string][]int{}
	for line := range strings.SplitSeq(text, ";") {
		words := strings.Fields(line)
		host, isSelected := strings.CutPrefix(words[0], "*")
		var place []int
		if host != "-" {
			place = []int{len(l.Hosts)}
			l.Hosts = append(l.Hosts, host)
		}
		if isSelected {
			selected = append(selected, host)
		}
		for _, word := range words[1:] {
			if group, ok := strings.CutPrefix(word, "@"); ok {
				groups[group] = append(groups[group], place...)
				continue
			}
			name, digest, _ := strings.Cut(strings.NewReplacer("~", record.ConnectionPrefix, "^", record.PlaySuffix).Replace(word), "=")
			values[[2]string{name, digest}] = append(values[[2]string{name, digest}], place...)
		}
	}

	for group, places := range groups {
		l.Groups[group] = record.Ranges(places)
	}
	for key, places := range values {
		if l.Values[key[0]] == nil {
			l.Values[key[0]] = map[string]string{}
		}
		l.Values[key[0]][key[1]] = record.Ranges(places)
	}
	return NewView(l, selected)
}

func TestRollbackIsRefusedUnlessHostsGetWhatACommitGivesThem(t *testing.T) {
	const variable = `The variable "db" has been moved or removed since that release, so on `
	for _, c := range []struct{ name, earlier, present, combined, refusal, unselected string }{
		{"earlier files and present sources", "*a v=1 db=x", "*a v=2 db=y new=1", "*a v=1 db=y", "", ""},
		{"moved to group_vars", "*a db=x", "*a db=x", "*a", variable + "a ", ""},
		{"a lower level shows", "*a db=x", "*a db=x", "*a db=default", variable + "a ", ""},
		{"renamed", "*a db=x", "*a database=x", "*a database=x", variable + "a ", ""},
		{"renamed, with another group", "*a db=x", "*a @new", "*a @new", variable + "a ", ""},
		{"moved on a peer", "*a; b db=x", "*a; b db=x", "*a; b", variable + "b ", ""},
		{"removed on an unselected host", "*a; b db=x", "*a; b", "*a; b", "", ""},
		{"new host", "*a @web v=1", "*b @web v=2 new=1 rack=2", "*b @web v=1 rack=2", "", ""},
		{"new host, moved", "*a @web db=x", "*b @web db=x", "*b @web", variable + "b ", ""},
		{"new host, a lower level shows", "*a @web db=x", "*b @web db=x", "*b @web db=default", variable + "b ", ""},
		{"new host in new groups, moved", "*a @web db=x", "*b @web @eu db=x", "*b @web @eu", variable + "b ", ""},
		{"new host in new groups", "*a @web v=1", "*b @web @eu v=2 new=1", "*b @web @eu v=1", "", ""},
		{"host in another group", "*a @web v=1 w=1; *b @api v=5", "*a @api v=6; - @web", "*a @api v=5; - @web", "", ""},
		{"address in host_vars", "*a ~ansible_host=6", "*a ~ansible_host=7", "*a ~ansible_host=6", "for a, it would have another ansible_host ", ""},
		{"address in the source", "*a ~ansible_host=6", "*a ~ansible_host=7", "*a ~ansible_host=7", "", ""},
		{"added jump host", "*a", "*a ~ansible_ssh_args=j", "*a", "another ansible_ssh_args ", ""},
		{"address of a delegate", "*a; b ~ansible_host=6", "*a; b ~ansible_host=7", "*a; b ~ansible_host=6", "for b, ", ""},
		{"port in a play", "*a ~ansible_port^=1", "*a ~ansible_port^=2", "*a ~ansible_port^=1", "another ansible_port in a play ", ""},
		{"renamed group", "*a @web", "*a @front", "a @front", `the group "web", in which that release finds a.`, "a"},
		{"renamed group of one play", "*a @web", "*a @front", "*a @front", `the group "web"`, ""},
		{"group that has left with its hosts", "*a; *b @old", "*a", "*a", "", ""},
		{"emptied group", "*a @web", "*a @front; - @web", "a @front; - @web", "no longer select a.", "a"},
		{"reused group", "*a @web; b", "*a @front; b @web", "*a @front; *b @web", "select b, which neither", ""},
		{"widened play", "*a; b ~ansible_user=u", "*a; *b ~ansible_user=u ~ansible_user^=v", "*a; b ~ansible_user=u", "", "b"},
		{"narrowed play", "*a; *b", "*a; b", "*a; *b", "", ""},
	} {
		r := Rollback{Earlier: viewOf(c.earlier), Present: viewOf(c.present), Combined: viewOf(c.combined)}
		r.Replaced = r.Present.selected
		if got := r.Refusal(); !strings.Contains(got, c.refusal) || (c.refusal == "" && got != "") {
			t.Errorf("%s: expected the refusal %q, got %q", c.name, c.refusal, got)
		}
		if got := r.Unselected(); !slices.Equal(got, strings.Fields(c.unselected)) {
			t.Errorf("%s: expected the unselected hosts %q, got %q", c.name, c.unselected, got)
		}
	}
}

func TestRollbackIgnoresAVariableThatChangesByItself(t *testing.T) {
	r := Rollback{Earlier: viewOf("*a time=1"), Present: viewOf("*a time=2"), Combined: viewOf("*a time=3")}
	for again, refused := range map[string]bool{"*a time=2": true, "*a time=4": false, "*b time=4": true} {
		r.PresentAgain = viewOf(again)
		if got := r.Refusal(); (got != "") != refused {
			t.Errorf("with %q: expected a refusal: %t, got %q", again, refused, got)
		}
	}
}

func TestRollbackFindsOneWrongHostInALargeFleet(t *testing.T) {
	var hosts []string
	for i := range 10000 {
		hosts = append(hosts, fmt.Sprintf("*h%d @g%[1]d own%[1]d=1 ~ansible_host=%[1]d", i))
	}
	fleet := strings.Join(hosts, ";")
	before := viewOf(fleet + " zone=x")
	r := Rollback{Earlier: before, Present: before, Combined: viewOf(fleet)}
	if got := r.Refusal(); !strings.Contains(got, "on h9999 the") {
		t.Errorf("expected a refusal for h9999, got %q", got)
	}
}

func TestPrivateRefusalNamesOnlyTheHostsOfTheJob(t *testing.T) {
	earlier := viewOf("*a ~ansible_host=6; b ~ansible_host=6")
	r := Rollback{Earlier: earlier, Present: viewOf("*a ~ansible_host=7; b ~ansible_host=7"), Combined: earlier, Private: true}
	if got := r.Refusal(); !strings.Contains(got, "for a and 1 other host, it") {
		t.Errorf("expected only a to be named, got %q", got)
	}
}
