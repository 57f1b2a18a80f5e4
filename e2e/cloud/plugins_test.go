package cloud

import (
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
)

var installed = flag.String("clouds", "", "the directory into which scripts/clouds.sh has installed the plugins")

// cloud describes an inventory plugin and its mock.
type cloud struct {
	name    string
	routes  func(*api, *http.ServeMux)
	file    string   // a name that the plugin accepts
	options string   // those without a default
	env     []string // what has no option
	role    string   // an expression for a label of an instance
	first   string   // the name of the first instance

	literalSecret bool  // the plugin takes neither a template nor an encrypted value as its secret
	warmRequests  int64 // the plugin sends these even if its cache has the instances
	staleFlush    bool  // the plugin bypasses its cache on request, but does not renew it
}

var clouds = []cloud{
	{
		name: "aws", routes: awsRoutes, file: "aws_ec2.yml", role: "tags.role", first: "node1",
		options: "plugin: amazon.aws.aws_ec2\nsecret_key: unchecked\naccess_key: SECRET\n",
		env:     []string{"AWS_ENDPOINT_URL=MOCK_URL", "AWS_EC2_METADATA_DISABLED=true"},
	},
	{
		name: "azure", routes: azureRoutes, file: "azure_rm.yml", role: "tags.role", first: "node1_010d",
		options: "plugin: azure.azcollection.azure_rm\nsubscription_id: sub\ntenant: tenant\nclient_id: client\nsecret: SECRET\n",
		env:     []string{"HTTPS_PROXY=MOCK_URL"},
	},
	{
		name: "gcp", routes: gcpRoutes, file: "gcp.yml", role: "labels.role", first: "127.18.0.1",
		options:       "plugin: google.cloud.gcp_compute\nprojects: [shop]\nauth_kind: accesstoken\naccess_token: SECRET\n",
		env:           []string{"HTTPS_PROXY=MOCK_URL"},
		literalSecret: true, staleFlush: true,
	},
	{
		name: "hetzner", routes: hetznerRoutes, file: "hcloud.yml", role: "hcloud_labels.role", first: "node1",
		options:      "plugin: hetzner.hcloud.hcloud\napi_endpoint: MOCK_URL\napi_token: SECRET\n",
		warmRequests: 1,
	},
	{
		name: "netbox", routes: netboxRoutes, file: "netbox.yml", role: "custom_fields.role", first: "node1",
		options: "plugin: netbox.netbox.nb_inventory\napi_endpoint: MOCK_URL\ntoken: SECRET\n",
	},
	{
		name: "proxmox", routes: proxmoxRoutes, file: "proxmox.yml", first: "node1",
		role:    "(['db', 'web-server'][proxmox_vmid % 2])",
		options: "plugin: community.proxmox.proxmox\nurl: MOCK_URL\nuser: ana@pve\ntoken_id: one\ntoken_secret: SECRET\n",
	},
}

// constructed has the options that all the plugins share. port is a reserved name.
const constructed = `compose:
  port: 8000 + 80
  purpose: ROLE | upper
groups:
  databases: ROLE == 'db'
keyed_groups:
  - key: ROLE
    prefix: role
    parent_group: roles
`

const cached = "cache: true\ncache_plugin: jsonfile\ncache_connection: cache\n"

// fullInstallation skips the test unless make check has installed all the plugins.
func fullInstallation(t *testing.T) installation {
	t.Helper()
	if *installed == "" {
		t.Skip("needs -clouds: make check NAME=clouds")
	}
	return installation{
		core:        harness.Reference(t),
		collections: filepath.Join(*installed, "collections"),
		libraries:   filepath.Join(*installed, "python"),
	}
}

// TestPlugins compares the inventory plugins of six clouds under both engines.
func TestPlugins(t *testing.T) {
	in := fullInstallation(t)
	if !harness.InPrivateNetwork(t) {
		return
	}
	scenarios := map[string]func(*testing.T, *project){
		"defaults":    compareDefaults,
		"constructed": compareConstructed,
		"cache":       compareCache,
		"failures":    compareFailures,
	}
	for _, c := range clouds {
		for name, scenario := range scenarios {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				scenario(t, newProject(t, in, c, 3))
			})
		}
	}
}

// TestLightPlugins is the quick part, with libraries that moto has installed.
func TestLightPlugins(t *testing.T) {
	harness.SystemTier(t)
	if !harness.InPrivateNetwork(t) {
		return
	}
	core := filepath.Join(harness.Reference(t), "..", "cloud")
	in := installation{core: core, collections: filepath.Join(core, "collections")}
	for _, c := range clouds {
		if c.name != "hetzner" && c.name != "proxmox" {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			p := newProject(t, in, c, 3)
			p.configure(t, goodSecret, constructed+cached)
			p.compare(t, "inventory", "--list").expect(t, 0, "role_web_server")
			p.resize(t, 0) // both engines read the cache of Volant
			p.compare(t, "inventory", "--graph").expect(t, 0, "role_web_server")
		})
	}
}

func compareDefaults(t *testing.T, p *project) {
	p.configure(t, goodSecret, "")
	p.compare(t, "inventory", "--list").expect(t, 0, p.cloud.first)
	if !p.cloud.literalSecret {
		p.env = []string{"TOKEN=" + goodSecret}
		p.configure(t, `"{{ lookup('env', 'TOKEN') }}"`, "")
	}
	p.compare(t, "inventory", "--host", p.cloud.first, "--yaml").expect(t, 0, ": ")
}

func compareConstructed(t *testing.T, p *project) {
	encrypted, err := os.ReadFile("testdata/secret.yml")
	if err != nil {
		t.Fatal(err)
	}
	p.env = []string{"ANSIBLE_VAULT_PASSWORD_FILE=password"}
	if p.cloud.literalSecret {
		encrypted = []byte(goodSecret)
	}
	const azureGroups = "conditional_groups:\n  databases: ROLE == 'db'\n" // its name for groups
	p.configure(t, string(encrypted), constructed+azureGroups)
	p.compare(t, "inventory", "--graph", "--vars").expect(t, 0, "@role_web_server", "@databases", "purpose = DB")

	p.configure(t, goodSecret, constructed)
	encrypt := p.command(t, volant, "vault", "encrypt", p.cloud.file)
	if out, err := encrypt.CombinedOutput(); err != nil {
		t.Fatalf("encrypting the configuration: %v\n%s", err, out)
	}
	p.compare(t, "playbook", "view.yml").expect(t, 0, "WEB-SERVER", "reserved name 'port'")
}

func compareCache(t *testing.T, p *project) {
	p.configure(t, goodSecret, constructed+cached)
	step := func(what string, listings int64, name string, args ...string) outcome {
		t.Helper()
		o := p.compare(t, name, args...)
		o.expect(t, 0, "role_web_server")
		if o.Listings != listings || len(o.Cache) == 0 || (listings == 0 && o.Requests != p.cloud.warmRequests) {
			t.Fatalf("%s: expected %d listings and a cache, got %+v", what, listings, o)
		}
		return o
	}

	cold := step("a cold cache", 1, "inventory", "--list")
	p.resize(t, 4)
	p.setCache(t, cold.Cache)
	step("the cache of ansible-core", 0, "inventory", "--list")

	flushed := step("a flushed cache", 1, "inventory", "--list", "--flush-cache")
	if p.cloud.staleFlush {
		p.setCache(t, nil)
		p.run(t, volant, "inventory", "--list")
	}
	if flushed.Stdout == cold.Stdout {
		t.Fatalf("expected the new instance, got %s", flushed.Stdout)
	}

	// Both engines start from the cache of Volant, so only the refresh lists the instances.
	step("a refresh", 1, "playbook", "refresh.yml")
}

func compareFailures(t *testing.T, p *project) {
	fail := func(what string) {
		t.Helper()
		t.Log(what)
		p.env = []string{"AWS_MAX_ATTEMPTS=1"}
		p.compare(t, "inventory", "--list").expect(t, 0, "Failed to parse inventory with")
		p.env = append(p.env, "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true")
		p.compare(t, "playbook", "view.yml").expect(t, 1, "Completely failed to parse")
	}

	p.configure(t, "wrong", "")
	fail("wrong credentials")

	p.configure(t, goodSecret, "compose: {absent: no_such_variable}\nstrict: true\n")
	p.env = nil
	p.compare(t, "inventory", "--list").expect(t, 0, "_meta")

	p.configure(t, goodSecret, "")
	p.api.stop()
	fail("the API is down")

	p.libraries = ""
	fail("a library is missing")
}
