package plan

import "testing"

func TestCommandLinesAreClassifiedConservatively(t *testing.T) {
	const reads, unknown, evidentlyWrites = "reads", "unknown", "writes"
	for line, want := range map[string]string{
		"cat /etc/hostname": reads,
		"/bin/true":         reads,
		"/opt/app/bin/app --version 2>&1 | head -1":        reads,
		"set -o pipefail; grep -q 'a|b>' f 2>/dev/null":    reads,
		"if test -f /x; then echo yes; else echo no; fi":   reads,
		"dpkg -l | awk '{print $2}' | sed 's/a/b/' | sort": reads,
		"sed -n 2p f | sed -E 's/^(a|b)-//g; /^#/d'":       reads,
		"sed -n 'w out' f":                             unknown,
		"sed s/a/b/e f":                                unknown,
		"sed 's/a/b/w out' f":                          unknown,
		"sed 's/a/b/' '-i' f":                          unknown,
		`sed "s/a/$(migrate)/" f`:                      unknown,
		"cat a # don't\ntouch b\ncat c # it's":         evidentlyWrites,
		"/opt/app/migrate":                             unknown,
		"./test":                                       unknown,
		"cat x | /opt/load":                            unknown,
		`echo "$(/opt/migrate)"`:                       unknown,
		`echo "'"; /opt/migrate; echo "'"`:             unknown,
		`awk '{system("x")}' f`:                        unknown,
		"sed -n x -i f":                                unknown,
		"hostname other":                               unknown,
		"systemctl daemon-reload":                      unknown,
		"find -L /bin -perm /go+w -type f -name '*.x'": reads,
		"set -o nounset -o pipefail && awk -F':' '{print $1}' f": reads,
		"iptables -L -n": reads,
		"/sbin/ip6tables -t nat -nvL PREROUTING --line-numbers | grep -c DNAT": reads,
		"nft list ruleset; ufw status verbose; iptables-save":                  reads,
		"firewall-cmd --zone=public --list-ports":                              reads,

		"iptables -L -Z":         unknown,
		"iptables -F INPUT":      unknown,
		"iptables-save -f rules": unknown,
		"nft flush ruleset":      unknown,
		"ufw allow 22":           unknown,

		"firewall-cmd --list-ports --add-port=80/tcp": unknown,

		"uptime; who":                       reads,
		"find /tmp -delete":                 unknown,
		"find /tmp -name x '-delete'":       unknown,
		"find /tmp -exec rm {} +":           unknown,
		"find /tmp $ACTION":                 unknown,
		"sh -c 'echo x >> f'":               evidentlyWrites,
		"echo ran >> /tmp/log":              evidentlyWrites,
		"cat a && /usr/bin/touch b":         evidentlyWrites,
		"if true; then sed -i s/a/b/ f; fi": evidentlyWrites,
		"echo x | sudo tee /etc/x":          evidentlyWrites,
	} {
		got := unknown
		if onlyReads(line) {
			got = reads
		} else if writes(line) {
			got = evidentlyWrites
		}
		if got != want {
			t.Errorf("%s: expected %s, got %s", line, want, got)
		}
	}
}

func TestCommandsThatChangeOnlyTheirPaths(t *testing.T) {
	for line, want := range map[string]bool{
		"echo a >> /var/log/x":         true,
		"mkdir -p /a && chmod 755 /a":  true,
		"rm -rf /tmp/build/*":          false,
		"touch relative":               false,
		"echo a > relative":            false,
		"echo a > /var/$NAME":          false,
		"/opt/migrate > /var/log/x":    false,
		"touch /a; systemctl stop web": false,
	} {
		if got := changesOnlyItsPaths(line); got != want {
			t.Errorf("%s: expected %t, got %t", line, want, got)
		}
	}
}

func TestOnlyWholeHostNamesAreReplaced(t *testing.T) {
	if got, want := replaceWord("h1 h10 xh1 h1.example h1", "h1", "H"), "H h10 xh1 H.example H"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestScratchDirectoryIsNoWrite(t *testing.T) {
	const create, remove = "d=$(mktemp -d) || exit\n", `trap 'rm -rf "$d"' EXIT` + "\n"
	for script, want := range map[string]bool{
		create + remove + `cp -a /etc/a "$d"`:      false,
		create + `cp -a /etc/a "$d"`:               true,
		create + remove + `cp -a /etc/a "$other"`:  true,
		create + remove + `cp -t /etc "$d"`:        true,
		create + remove + `d=/etc; cp /tmp/a "$d"`: true,
	} {
		if got := writes(script + "\n"); got != want {
			t.Errorf("expected writes(%q) to be %t", script, want)
		}
	}
}
