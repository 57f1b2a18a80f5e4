package modules

import (
	"context"
	"fmt"
	"os"
	"strings"

	"volant/hostagent/facts"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/services"
	"volant/hostagent/undo/system"
	"volant/internal/py"
	"volant/internal/py/value"
)

type hostnameArgs struct {
	Name string  `arg:"name,required"`
	Use  *string `arg:"use,choices=alpine|debian|freebsd|generic|macos|macosx|darwin|openbsd|openrc|redhat|sles|solaris|systemd"`
}

// namer sets the host's name through systemd.
type namer struct {
	*native.Call
	ctx context.Context
	bin string
}

// hostname is the hostname module on hosts that systemd manages.
func hostname(ctx context.Context, c *native.Call, a *hostnameArgs) (native.Result, error) {
	switch {
	case a.Use != nil && *a.Use != "systemd" && *a.Use != "debian":
		return nil, native.HandBack("the strategy is not systemd")
	case a.Use == nil && !services.SystemdManaged(c):
		return nil, native.HandBack("systemd does not manage the host")
	case c.Python == "":
		return nil, native.HandBack("no interpreter is available to resolve the FQDN")
	}
	bin, err := c.NeedBin("hostnamectl")
	if err != nil {
		return nil, err
	}
	n := &namer{c, ctx, bin}
	current, err := n.ctl("--transient", "status")
	if err != nil {
		return nil, err
	}
	static, err := n.ctl("--static", "status")
	if err != nil {
		return nil, err
	}
	changed := current != a.Name || static != a.Name
	if changed && !c.Check && len(a.Name) > 64 {
		return nil, native.Fail("name cannot be longer than 64 characters on systemd servers, try a shorter name")
	}
	if static != a.Name && !c.Check {
		if _, err := n.ctl("--pretty", "--static", "set-hostname", a.Name); err != nil {
			return nil, err
		}
	}
	if !c.Check {
		now, err := n.ctl("--transient", "status")
		if err == nil && now != a.Name {
			_, err = n.ctl("--transient", "set-hostname", a.Name)
		}
		if err != nil {
			return nil, err
		}
	}
	before := static
	if a.Name != current {
		before = current
	}
	fqdn := n.full()
	_, domain, _ := strings.Cut(fqdn, ".")
	short, _, _ := strings.Cut(a.Name, ".")
	res := value.DictOf("changed", changed, "name", a.Name, "ansible_facts", value.DictOf("ansible_hostname", short, "ansible_nodename", a.Name,
		"ansible_fqdn", fqdn, "ansible_domain", domain))
	if changed {
		res.Set("diff", value.DictOf("after", "hostname = "+a.Name+"\n", "before", "hostname = "+before+"\n"))
	}
	return res, nil
}

func (n *namer) ctl(words ...string) (string, error) {
	argv := append([]string{n.bin}, words...)
	r, err := n.Run(n.ctx, &native.Command{Argv: argv, Reads: words[len(words)-1] == "status", Changes: system.Hostname()})
	if err != nil {
		return "", native.CommandFailed(err, argv)
	}
	if r.RC != 0 {
		return "", native.Fail(fmt.Sprintf("Command failed rc=%d, out=%s, err=%s", r.RC, r.Stdout, r.Stderr))
	}
	return py.Strip(string(r.Stdout)), nil
}

// full is the host's full name, as Python finds it.
func (n *namer) full() string {
	node, err := os.Hostname()
	if err != nil {
		return ""
	}
	if name, ok := facts.FullName(node); ok {
		return name
	}
	r, err := n.Run(n.ctx, &native.Command{Argv: []string{n.Python, "-c", "import socket; print(socket.getfqdn())"}, Reads: true})
	if err != nil || r.RC != 0 {
		return node
	}
	return strings.TrimSpace(string(r.Stdout))
}
