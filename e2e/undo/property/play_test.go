package property

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
)

// seedTree fills each area of the tree. The generator knows these names.
const seedTree = `
mkdir -p d/sub empty
for f in a b c.ini d/e d/f d/sub/g; do printf '[main]\nname = %s\nport = 1\n' $f > $f; done
head -c 40000 /dev/zero | tr '\0' x > big
printf '\000\377' > d/binary
mkfifo d/pipe
ln b d/hard
ln -s a link
ln -s d dlink
ln -s nowhere d/dangling
chmod 600 c.ini; chmod 4755 d/e; chmod 2775 d/sub
`

// seedRoot adds what only root can set.
const seedRoot = `
chown 12:34 a d/sub/g; chown -h 12 link
setfacl -m u:56:rw d/f; setfacl -d -m g:78:r d/sub
setcap cap_net_raw+p d/e
`

// Areas of the tree. Programs run only in the tracked one, and the second user owns the last.
const (
	tracked   = "etc"
	untracked = "srv"
	owned     = "home"
)

const secondUser = "nobody"

type args = map[string]any

// generator makes a random play. It has no model of the host: a task that does not fit fails,
// which undo has to cope with too.
type generator struct {
	*rand.Rand
	root     string
	asRoot   bool
	programs bool // commands and Python modules are allowed
	area     string
	become   bool
}

func (g *generator) one(words string) string {
	list := strings.Fields(words)
	return list[g.IntN(len(list))]
}

func (g *generator) in(words string) string { return path.Join(g.root, g.area, g.one(words)) }
func (g *generator) file() string {
	return g.in("a a b c.ini d/e d/f d/sub/g d/hard link dlink/f new new d/new")
}
func (g *generator) dir() string  { return g.in("d d/sub empty dlink fresh fresh/deep/er d/fresh") }
func (g *generator) text() string { return fmt.Sprintf("key%d = %d", g.IntN(3), g.IntN(1000)) }
func (g *generator) maybe() bool  { return g.IntN(3) == 0 }

func (g *generator) anything() string {
	return []string{g.file(), g.dir(), g.in("big d/binary d/pipe d/dangling")}[g.IntN(3)]
}

// attributes adds a random mode and owner.
func (g *generator) attributes(a args) args {
	if g.IntN(2) == 0 {
		a["mode"] = g.one("0700 0755 0750 4755 2775 u+rwX,g-r o+w")
	}
	if g.asRoot && g.area != owned && g.maybe() {
		a[g.one("owner group")] = g.one("0 12 99")
	}
	return a
}

func (g *generator) native() (string, args) {
	switch g.IntN(20) {
	case 0, 1:
		return "copy", g.attributes(args{"dest": g.file(), "content": g.text() + "\n", "backup": g.maybe(), "follow": g.maybe()})
	case 2:
		return "copy", g.attributes(args{"dest": g.dir() + "/", "src": g.one("tree tree/ tree/a")})
	case 3:
		return "copy", g.attributes(args{"dest": g.file(), "src": g.in("big d/binary"), "remote_src": true})
	case 4:
		return "template", g.attributes(args{"dest": g.file(), "src": "conf.j2", "validate": g.one("/bin/true /bin/true /bin/false") + " %s"})
	case 5, 6:
		return "lineinfile", g.attributes(args{"path": g.file(), "line": g.text(), "regexp": "^" + g.one("key0 port"), "create": true, "backup": g.maybe()})
	case 7:
		return "blockinfile", args{"path": g.in("a b d/f fresh/deep/block"), "block": g.text(), "create": true}
	case 8:
		return "replace", args{"path": g.file(), "regexp": `\d+`, "replace": fmt.Sprint(g.IntN(100)), "backup": g.maybe()}
	case 9, 10:
		return "file", args{"path": g.anything(), "state": "absent"}
	case 11:
		return "file", g.attributes(args{"path": g.dir(), "state": "directory", "recurse": g.IntN(2) == 0, "follow": g.maybe()})
	case 12:
		return "file", g.attributes(args{"path": g.anything(), "follow": g.maybe()})
	case 13:
		return "file", g.attributes(args{"path": g.file(), "state": "touch"})
	case 14:
		return "file", args{"path": g.in("link dlink new empty b"), "src": g.one("a d c.ini d/sub nowhere"), "state": "link", "force": true, "follow": false}
	case 15:
		return "file", g.attributes(args{"path": g.in("new d/new c.ini"), "src": g.in("a d/f"), "state": "hard", "force": true})
	case 16:
		return "unarchive", g.attributes(args{"dest": g.in(". d empty"), "src": "tree.tar"})
	case 17:
		return "tempfile", args{"path": path.Join(g.root, g.area), "state": g.one("file directory")}
	case 18:
		if g.asRoot && !g.become {
			return "file", args{"path": g.in("a d/f c.ini"), "attributes": g.one("+i -i +d")}
		}
	}
	return "copy", args{"dest": g.in("big new"), "content": "{{ '" + g.text() + ",' * 4000 }}"}
}

// keepingOwner is a task of root in the second user's area, who could not restore a file of root.
func (g *generator) keepingOwner() (string, args) {
	if g.maybe() {
		return "file", args{"path": g.anything(), "state": "absent"}
	}
	return "lineinfile", g.attributes(args{"path": g.file(), "line": g.text(), "backup": g.maybe()})
}

func (g *generator) program() (string, args) {
	f, other := g.file(), g.file()
	if g.IntN(4) == 0 {
		return "community.general.ini_file", args{"path": f, "section": g.one("main other"), "option": "port", "value": g.text(), "backup": g.maybe()}
	}
	lines := []string{
		"sed -i s/port/gate/ " + f, "echo " + g.text() + " >> " + f, "rm -rf " + g.anything(), "mv -T " + f + " " + other, "chmod -R g+w " + g.dir(),
		"mkdir -p " + g.dir() + " && echo x > " + f, "ln -sfn b " + f, "mv -T " + g.dir() + " " + g.in("moved"), "setfacl -m u:90:r " + f,
		"echo half > " + f + "; exit 3",
	}
	return "shell", args{"cmd": lines[g.IntN(len(lines))]}
}

func (g *generator) task() args {
	g.area = g.one(tracked + " " + tracked + " " + untracked + " " + owned)
	g.become = g.asRoot && g.area == owned && !g.maybe()
	pick := g.native
	if g.asRoot && g.area == owned && !g.become {
		pick = g.keepingOwner
	}
	if g.programs && g.area == tracked && g.IntN(2) == 0 {
		pick = g.program
	}
	module, a := pick()
	task := args{module: a, "ignore_errors": true}
	for _, key := range []string{"path", "dest"} {
		if first, ok := a[key]; ok && module != "tempfile" && module != "unarchive" && g.IntN(5) == 0 {
			a[key], task["loop"] = "{{ item }}", []any{first, g.file(), first}
		}
	}
	if g.become {
		task["become"], task["become_user"] = true, secondUser
	}
	return task
}

// play returns a playbook of about n tasks. Somewhere in it a task creates the file marker.
func (g *generator) play(n int, marker string) string {
	var tasks []args
	for i, at := 0, g.IntN(n-1); i < n; i++ {
		if i == at {
			tasks = append(tasks, args{"copy": args{"dest": marker, "content": "x"}, "ignore_errors": true})
		}
		tasks = append(tasks, g.task())
	}
	if g.IntN(4) == 0 {
		tasks = append(tasks, args{"fail": args{}})
	}
	text := "- hosts: all\n  gather_facts: false\n  tasks:\n"
	for _, task := range tasks {
		line, _ := json.Marshal(task)
		text += "  - " + string(line) + "\n"
	}
	return text
}
