package lockout

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/wire"
)

func TestStoredStateKeepsItsTimeAcrossBoots(t *testing.T) {
	var g guard
	if err := readJSON("testdata/state.json", &g); err != nil {
		t.Fatal(err)
	}
	if got := g.leftAt("first", 130*time.Second); got != 60*time.Second {
		t.Errorf("30 s later: %s left, want 1m", got)
	}
	if got := g.leftAt("second", time.Hour); got != 90*time.Second {
		t.Errorf("after a reboot: %s left, want 1m30s", got)
	}
}

func TestVerdictListsRemainingChangesFirst(t *testing.T) {
	f, err := os.Open("testdata/tasks")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close() //nolint:errcheck // only read
	var items []wire.UndoItem
	for range maxFiles + 3 {
		items = append(items, result(wire.ChangeFile, "/etc/a", nil))
	}
	harmless := result(wire.ChangeUser, "postgres", errors.New("its package created it"))
	harmless.Harmless = true
	items = append(items, result(wire.ChangePackage, "nginx", nil), harmless, result(wire.ChangeUnit, "ssh", errors.New("no")))
	g := &guard{host: thisHost(), omitted: 10}
	v := g.newVerdict(&outcome{Items: append(items, irreversible(f)...)})
	var names []string
	for _, it := range v.Items[:6] {
		names = append(names, it.Change.Name)
	}
	diff := cmp.Diff([]string{"ssh", "rm", "shell", "nginx", "postgres", "/etc/a"}, names)
	if diff != "" || v.Remaining != 3 || v.Omitted != 13 {
		t.Errorf("remaining %d and omitted %d, want 3 and 13; items (-want +got):\n%s", v.Remaining, v.Omitted, diff)
	}
}

func TestSuccessesDoNotDisplaceProblems(t *testing.T) {
	var items []wire.UndoItem
	for i := range 5000 {
		items = append(items, result(wire.ChangeFile, strings.Repeat("<", 1000)+strconv.Itoa(i), errors.New("it has changed")))
	}
	for range 500 {
		items = append(items, result(wire.ChangePackage, "lib", nil))
	}
	items = append(items, result(wire.ChangeUser, "bob", errors.New("it is logged in")))
	names := slices.Repeat([]string{strings.Repeat("<", 100)}, 1000)
	v := (&guard{host: thisHost()}).newVerdict(&outcome{Items: items, Rules: names, Down: names})
	kinds := map[wire.ChangeKind]int{}
	for _, it := range v.Items {
		kinds[it.Change.Kind]++
	}
	if kinds[wire.ChangePackage] != 0 || kinds[wire.ChangeUser] != 1 || kinds[wire.ChangeFile] == 0 || v.Remaining != 5001 {
		t.Errorf("items by kind: %v, remaining: %d; want no package, the user, some files and 5001 remaining", kinds, v.Remaining)
	}
	encoded, err := json.Marshal(wire.LockoutReply{Verdicts: slices.Repeat([]wire.LockoutVerdict{*v}, maxVerdicts)})
	if err != nil || len(encoded) > wire.MaxLockoutMessage {
		t.Errorf("a reply has %d bytes, want at most %d; error: %v", len(encoded), wire.MaxLockoutMessage, err)
	}
}

func TestTablesIgnoreCountersAndComments(t *testing.T) {
	got := splitTables("# Generated\n*filter\n:INPUT DROP [5:90]\n:mine - [0:0]\n-A INPUT -j mine\nCOMMIT\ntable inet t {\n\tchain c {\n\t}\n}\n")
	want := map[string]string{"filter": "*filter\n:INPUT DROP [0:0]\n:mine - [0:0]\n-A INPUT -j mine\nCOMMIT\n", "inet t": "table inet t {\n\tchain c {\n\t}\n}\n"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("tables (-want +got):\n%s", diff)
	}
	if got, want := emptyTable(got["filter"]), "*filter\n:INPUT ACCEPT [0:0]\nCOMMIT\n"; got != want {
		t.Errorf("empty table = %q, want %q", got, want)
	}
}

func TestHiddenPartsOfATable(t *testing.T) {
	const (
		set    = "\tset s {\n\t\ttype ipv4_addr\n\t}\n"
		shown  = "\tchain INPUT {\n\t\ttype filter hook input priority filter; policy accept;\n\t\tcounter drop\n\t}\n"
		hidden = "\tchain input {\n\t\ttcp dport { 22, 80 } accept\n\t}\n"
	)
	got := hiddenParts("table ip filter {\n"+set+shown+hidden+"}\n", "*filter\n:INPUT ACCEPT [0:0]\n-A INPUT -j DROP\nCOMMIT\n")
	if diff := cmp.Diff(set+hidden, got); diff != "" {
		t.Errorf("hidden parts (-want +got):\n%s", diff)
	}
}

func TestNetworkSettingsAreParsedFromIP(t *testing.T) {
	got := append(parseAddresses("2: eth0    inet 192.0.2.7/24 metric 100 brd 192.0.2.255 scope global dynamic eth0\\  valid_lft 9sec\n"+
		"2: eth0    inet6 2001:db8::7/64 scope global dynamic mngtmpaddr \\  valid_lft 9sec\n"),
		parseRoutes("default via 192.0.2.1 dev eth0 linkdown \n192.0.2.1 dev eth0 scope link \n", "-4", "static")...)
	want := []setting{
		{Add: "address add 192.0.2.7/24 brd 192.0.2.255 dev eth0"},
		{"-4 route add 192.0.2.1 dev eth0 scope link proto static", "-4 route del 192.0.2.1 dev eth0 scope link proto static"},
		{"-4 route add default via 192.0.2.1 dev eth0 proto static", "-4 route del default via 192.0.2.1 dev eth0 proto static"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("settings (-want +got):\n%s", diff)
	}
}
