package undo

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"volant/controller/report/record"
)

func TestDepartedAndOfflineHostsStopNoBatch(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "3")
	for _, host := range []string{"h1", "h2", "h3"} {
		putFile(t, root+"/"+host+"/conf", "old")
	}
	run := applyPlay(l, `[{hosts: all, serial: 1, tasks: [copy: {dest: "{{ dir }}/conf", content: new}]}]`)
	text, err := os.ReadFile(l.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	withoutH3 := strings.Replace(string(text), "\nh3 ", "\nunused ", 1)

	putFile(t, l.Inventory(), regexp.MustCompile(`(?m)^h2 .*$`).ReplaceAllString(withoutH3, "$0 ansible_ssh_executable=/bin/false volant_ssh=openssh"))
	results := undoResults(l, 4, run)
	if results["h3"].State != record.HostDeparted || !results["h2"].Offline || results["h1"].State != record.HostUndone {
		t.Errorf("expected h3 to have departed, h2 to be offline and h1 to be undone, got %+v", results)
	}

	putFile(t, l.Inventory(), withoutH3)
	wantVolant(l, "undo "+run, 2, "departed: h3", "Hosts: 2 undone, 1 departed.")
	wantFile(t, root+"/h2/conf", "old")
	wantFile(t, root+"/h3/conf", "new")
}
