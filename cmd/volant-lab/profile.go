package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// profileScripts has the settings of each profile, with their sources.
//
//go:embed profiles/*.sh
var profileScripts embed.FS

const defaultProfile = "default"

// profile sets a Debian host up like another kind of system. Its script is profiles/NAME.sh.
type profile struct {
	suite      string  // of Debian, if it is not stableSuite
	packages   string  // Debian packages that the script needs
	keyType    keyType // of the host keys and the login key
	network    hostFile
	sshdUnit   string
	sshdSocket string
	busybox    bool // the script builds the whole host in /rootfs, without systemd
	vm         bool // the virtual machine can have it
}

// hostFile is a file that differs between hosts. ADDRESS in its content is the host's address.
type hostFile struct {
	name, content string
	mode          os.FileMode
}

var networkdFile = hostFile{
	"etc/systemd/network/10-host0.network",
	"[Match]\nName=host0 eth0\n[Network]\nAddress=ADDRESS/24\nDHCP=no\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n",
	0o644,
}

var networkManagerFile = hostFile{
	"etc/NetworkManager/system-connections/lab.nmconnection",
	"[connection]\nid=lab\ntype=ethernet\n[match]\ninterface-name=host0;eth0;\n" +
		"[ipv4]\nmethod=manual\naddress1=ADDRESS/24\n[ipv6]\nmethod=disabled\n",
	0o600,
}

var netplanFile = hostFile{
	"etc/netplan/50-cloud-init.yaml",
	"network:\n  version: 2\n  ethernets:\n    host0:\n      addresses: [ADDRESS/24]\n      link-local: []\n      accept-ra: false\n",
	0o600,
}

var profiles = map[string]profile{
	defaultProfile: {keyType: ed25519Key, network: networkdFile, sshdUnit: "ssh.service", vm: true},
	"redhat": {
		packages: "dnf rpm createrepo-c network-manager firewalld nftables libnss-sss libnss-systemd curl",
		keyType:  ed25519Key, network: networkManagerFile, sshdUnit: "sshd.service", vm: true,
	},
	"hardened": {packages: "nftables curl", keyType: ecdsaKey, network: networkdFile, sshdUnit: "ssh.service"},
	"ubuntu": {
		packages: "needrestart sudo-rs netplan.io cloud-init curl",
		keyType:  ed25519Key, network: netplanFile, sshdUnit: "ssh.service", sshdSocket: "ssh.socket",
	},
	"minimal": {
		packages: "busybox dropbear-bin curl",
		keyType:  ed25519Key, network: hostFile{"etc/address", "ADDRESS/24\n", 0o644}, busybox: true,
	},
	"testing": {
		suite: "testing", packages: "dnf5 python3-libdnf5 rpm python3-rpm createrepo-c sudo-rs rust-coreutils acl nftables curl",
		keyType: ed25519Key, network: networkdFile, sshdUnit: "ssh.service",
	},
}

// sshdCommand returns the command that starts, stops or restarts the SSH server.
func (p profile) sshdCommand(action string) []string {
	switch {
	case p.busybox:
		return []string{"/etc/init.d/S50dropbear", action}
	case p.sshdSocket != "" && action == "start":
		return []string{"systemctl", action, p.sshdSocket}
	case p.sshdSocket != "" && action == "stop":
		return []string{"systemctl", action, p.sshdSocket, p.sshdUnit}
	default:
		return []string{"systemctl", action, p.sshdUnit}
	}
}

// hostKeyFile returns the path of the private host key on a host.
func (p profile) hostKeyFile() string { return "/etc/ssh/ssh_host_" + string(p.keyType) + "_key" }

// profile returns the profile of the lab's hosts.
func (l *lab) profile() profile {
	if l.Profile == "" {
		return profiles[defaultProfile]
	}

	return profiles[l.Profile]
}

// suite returns the Debian release that the lab's hosts run.
func (l *lab) suite() string { return cmp.Or(l.profile().suite, stableSuite) }

// layers returns the read-only layers of a host's root directory, the top one first. A profile adds
// two to the image, one for its packages and one for its settings, so that an edit of the settings
// installs nothing.
func (l *lab) layers(ctx context.Context, h *host, extraPackages []string) ([]string, error) {
	layers := []string{l.Image}
	if h.VM {
		image, err := l.vmImage(ctx)
		if err != nil {
			return nil, err
		}
		layers = []string{image}
	}

	packages := strings.Fields(l.profile().packages)
	if h.VM {
		packages = append(packages, extraPackages...)
	}
	if len(packages) > 0 {
		install := func(root string) []string { return l.installCommand(root, packages) }
		layer, err := buildLayer(ctx, "packages", layers, installScript+strings.Join(packages, " "), install)
		if err != nil {
			return nil, err
		}
		layers = slices.Insert(layers, 0, layer)
	}
	if l.Profile == "" {
		return layers, nil
	}

	script, err := profileScript(l.Profile)
	if err != nil {
		return nil, err
	}
	configure := func(root string) []string { return []string{"sh", "-c", configureScript, "sh", root, script} }
	layer, err := buildLayer(ctx, l.Profile, layers, script, configure)
	if err != nil {
		return nil, err
	}
	if l.profile().busybox {
		return []string{filepath.Join(layer, "rootfs")}, nil
	}

	return slices.Insert(layers, 0, layer), nil
}

// configureScript runs the script $2 in the root directory $1.
const configureScript = `set -e
mount -t proc proc "$1/proc"
mount --bind /dev "$1/dev"
exec chroot "$1" env -i PATH=/usr/sbin:/usr/bin HOME=/root bash -c "$2"`

func profileScript(name string) (string, error) {
	var script strings.Builder
	for _, file := range []string{"common", name} {
		content, err := profileScripts.ReadFile("profiles/" + file + ".sh")
		if err != nil {
			return "", fmt.Errorf("reading the profile %s: %w", name, err)
		}
		script.Write(content)
	}

	return script.String(), nil
}

// buildLayer returns a directory with the changes that a command makes to an overlay of the lower
// layers. It is built once for each combination of those layers and of content, which must
// determine what the command does.
func buildLayer(ctx context.Context, name string, lower []string, content string, build func(root string) []string) (string, error) {
	lowerDirs := strings.Join(lower, ":")
	digest := sha256.New()
	for _, layer := range lower {
		fmt.Fprintln(digest, filepath.Base(layer)) // the cache may be reached through links
	}
	fmt.Fprint(digest, content)
	done := filepath.Join(filepath.Dir(lower[0]), fmt.Sprintf("layer-%s-%x", name, digest.Sum(nil)[:6]))

	unlock, err := lock(done + ".lock")
	if err != nil {
		return "", err
	}
	defer unlock()
	if exists(done) {
		return done, nil
	}

	say("building %s (first use only)", done)
	part := done + ".part"
	if err := os.RemoveAll(part); err != nil {
		return "", err
	}
	for _, dir := range []string{"upper", "work", "root"} {
		if err := os.MkdirAll(filepath.Join(part, dir), 0o755); err != nil {
			return "", err
		}
	}

	// The mounts are in a namespace of their own, so an interrupt leaves none.
	const mount = `mount -t overlay -o "$1" volant-lab "$2" && shift 2 && exec "$@"`
	root := filepath.Join(part, "root")
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s/upper,workdir=%s/work", lowerDirs, part, part)
	argv := append([]string{"unshare", "--mount", "sh", "-c", mount, "sh", options, root}, build(root)...)
	if err := runAll(ctx, argv); err != nil {
		return "", fmt.Errorf("building the layer %s: %w", name, err)
	}

	if err := os.Rename(filepath.Join(part, "upper"), done); err != nil {
		return "", err
	}

	return done, os.RemoveAll(part)
}
