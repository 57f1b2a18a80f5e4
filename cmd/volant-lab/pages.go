package main

import "volant/internal/manual"

// pages is the manual's prose.
var pages = map[string]manual.Page{
	"volant-lab": {
		Summary: "create hosts for trying, testing and benchmarking Volant",
		Text: []string{
			"There are two kinds of lab. In a process lab, each host is an SSH server on a loopback port with its own HOME. It starts immediately, does not require root, and shares this machine's files and users. In a systemd lab, each host is a Debian system with systemd as PID 1, sshd, python3 and sudo, in its own namespaces and with its own address. It requires root, and the first start takes about a minute to download Debian.",
			"With --profile, the hosts of a systemd lab imitate another system with Debian's packages. redhat has dnf with a local repository, NetworkManager, firewalld and Red Hat's file modes. hardened has noexec mounts, requiretty, umask 077, the FIPS algorithms, closed UDP and no root login. ubuntu has automatic needrestart, sudo-rs, netplan, cloud-init and a package lock that is busy after a boot. minimal has only BusyBox, Dropbear, sudo and curl. testing runs Debian testing with dnf5, rpm, sudo-rs and uutils, and names itself Fedora.",
			"With --vm, a systemd lab also has the host vm: the same Debian under qemu, with its own kernel, SELinux enforcing, auditd, and fapolicyd installed but disabled. It needs no KVM, is slow, and can have the profile redhat.",
			"Each lab is stored in the directory given by --dir. Several labs can run at the same time.",
		},
		Environment: []manual.Item{{Term: "VOLANT_LAB_DIR", Text: "Default for --dir."}},
		Files: []manual.Item{
			{Term: "DIR/inventory.ini", Text: "Hosts h1 to hN in the group lab, usable by volant and ansible-playbook."},
			{Term: "DIR/ssh_config", Text: "For ssh -F DIR/ssh_config h1."},
			{Term: "DIR/keys/", Text: "The login key, and known_hosts."},
			{Term: "DIR/lab.json", Text: "State of the lab."},
		},
		Exit: []manual.Item{
			{Term: "0", Text: "Success."},
			{Term: "1", Text: "The command failed."},
			{Term: "2", Text: "Invalid command line."},
			{Term: "other", Text: "exec returns the exit code of its command."},
		},
		Examples: []manual.Item{
			{Term: "volant-lab process up --hosts 3 --dir lab", Text: "start three hosts"},
			{Term: "volant playbook -i lab/inventory.ini site.yml", Text: "run a playbook on them"},
			{Term: "volant-lab exec --dir lab h1 'ls -l'", Text: "run a command without SSH"},
			{Term: "volant-lab shape --dir lab h1 --delay 50 --loss 1", Text: "add latency and packet loss (systemd labs)"},
			{Term: "volant-lab simulate --agents 200 --dir sim &", Text: "simulate agents until interrupted; runs need VOLANT_STATE_DIR=sim/state"},
			{Term: "volant-lab down --dir lab", Text: "stop and remove everything"},
		},
		See: []string{"volant"},
	},
}
