package cloud

import (
	"cmp"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// fileNames has the names that plugins require for their configuration, unless it is their own.
var fileNames = map[string]string{
	"awx.awx.controller":                     "controller_inventory",
	"cisco.aci.aci_inventory_system":         "cisco_aci",
	"cisco.meraki.meraki":                    "cisco_meraki",
	"cloudscale_ch.cloud.inventory":          "cloudscale",
	"community.digitalocean.digitalocean":    "do_hosts",
	"community.dns.hetzner_dns_records":      "hetzner_dns",
	"community.dns.hosttech_dns_records":     "hosttech_dns",
	"community.docker.docker_containers":     "docker",
	"community.vmware.vmware_host_inventory": "vmware",
	"community.vmware.vmware_vm_inventory":   "vmware",
	"microsoft.ad.ldap":                      "microsoft.ad.ldap",
	"ngine_io.cloudstack.instance":           "cloudstack-instances",
}

// TestEveryPlugin compares the first error of every inventory plugin of the community package. The
// configuration has only the plugin's name, and no library of a cloud is installed.
func TestEveryPlugin(t *testing.T) {
	in := fullInstallation(t)
	if !harness.InPrivateNetwork(t) {
		return
	}
	files, err := filepath.Glob(filepath.Join(in.collections, "ansible_collections/*/*/plugins/inventory/[a-z]*.py"))
	if err != nil || len(files) < 50 {
		t.Fatalf("expected 50 plugins, got %d: %v", len(files), err)
	}
	if in.libraries, err = filepath.Abs("testdata/offline"); err != nil {
		t.Fatal(err)
	}

	p := newProject(t, in, cloud{file: "sources", routes: func(*api, *http.ServeMux) {}}, 0)
	p.env = []string{"ANSIBLE_INVENTORY_ENABLED=auto"}
	for _, file := range files {
		parts := strings.Split(strings.TrimSuffix(file, ".py"), "/")
		parts = parts[len(parts)-5:]
		name := parts[0] + "." + parts[1] + "." + parts[4]
		p.write(t, filepath.Join("sources", name+"."+cmp.Or(fileNames[name], parts[4])+".yml"), "plugin: "+name+"\n")
	}

	// The warning about the last source shows that no plugin has ended the run.
	p.write(t, "sources/zz.yml", "plugin: no.such.plugin\n")
	o := p.compare(t, "inventory", "--list")
	o.expect(t, 0, "unknown plugin 'no.such.plugin'")
	if strings.Contains(o.Stderr, "could not be verified") {
		t.Errorf("expected each plugin to accept the name of its file:\n%s", o.Stderr)
	}
}
