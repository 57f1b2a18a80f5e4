package guides

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/testneed"
)

// coreRelease matches a release of ansible-core, whose patch level depends on the day of its installation.
const coreRelease = `\b2\.\d\d\.\d+\b`

// showAsAna makes the pages show the user who runs the test as ana, wherever the output has that user in one of the formats.
func (s *shell) showAsAna(formats ...string) {
	s.t.Helper()
	current, err := user.Current()
	if err != nil {
		s.t.Fatal(err)
	}
	for _, format := range formats {
		s.alias(fmt.Sprintf(format, "ana"), fmt.Sprintf(format, current.Username))
	}
}

func TestInstallGuide(t *testing.T) {
	t.Parallel()
	s := newShell(t, harness.ProjectWith(t, nil))
	s.alias("/home/ana/.local/share/volant/ansible-core", harness.Reference(t))
	s.vary(`^volant \S+|python3\.\d+|` + coreRelease)
	s.open("install.md").rest()
}

func TestMovingGuide(t *testing.T) {
	old := testneed.OldCore(t)
	t.Parallel()
	s := newShop(t, "process", "web1", "web2", "web3")
	s.must("PATH=" + filepath.Join(old, "bin") + ":$PATH")
	s.write("site.yml", `- hosts: web
  gather_facts: false
  vars:
    http_port: 8080
    admin_port: "{{ http_port + 1 }}"
  tasks:
    - name: Write the configuration
      copy:
        dest: "{{ playbook_dir }}/{{ inventory_hostname }}.json"
        content: "{{ {'admin_port': admin_port} | to_nice_json }}\n"

    - name: Migrate the database
      command: sleep 0
`)
	s.vary(coreRelease)
	p := s.open("moving-from-ansible.md")
	p.through("volant compare", 1)
	p.through("volant compare", 3)
	p.rest()
}

func TestHostsGuide(t *testing.T) {
	t.Parallel()
	s := newShop(t, "process", "web1", "web2", "db1")
	s.write("site.yml", "- hosts: all\n  tasks: [{ping: }]\n")
	s.vary(`pid \d+`)
	s.open("hosts.md").rest()
}

func TestProductionGuide(t *testing.T) {
	t.Parallel()
	s := newShop(t, "process", "web1")
	s.write("site.yml", "- hosts: web\n  tasks: [{ping: }]\n")
	s.write("group_vars/all.yml", "ansible_python_interpreter: auto_silent\n") // the guide replaces ansible.cfg
	s.must("volant agent upgrade -i inventory")
	s.alias("24000", fmt.Sprint(freeport.Address(t).Port))
	s.vary(`pid \d+|SHA256:\S+ \S+@\S+`)
	s.open("production.md").rest()
}

func TestTroubleshootingGuide(t *testing.T) {
	t.Parallel()
	s := newShop(t, "process", "web1", "web2")
	s.write("group_vars/all.yml", "url: \"http://{{ inventory_hostname }}:{{ port }}\"\nport: 80\n")
	s.write("host_vars/web1.yml", "port: 8080\n")
	s.write("site.yml", `- hosts: web
  gather_facts: false
  tasks:
    - name: Check the port
      assert: {that: port > 1024, fail_msg: The shop cannot listen on a privileged port}
    - name: Show the admin address
      debug: {var: url}
      vars: {port: 8443}
`)
	if out, code := s.run("volant playbook -i inventory site.yml"); code != 2 {
		t.Fatalf("expected the run to fail on web2, got exit code %d:\n%s", code, out)
	}
	s.vary(`\S+ +/home/ana/shop\n`) // the user
	s.open("troubleshooting.md").rest()
}

func TestLockGuide(t *testing.T) {
	testneed.SystemTier(t)
	t.Parallel()
	s := newShell(t, harness.ProjectWith(t, nil))
	galaxy, index := galaxytest.New(t), galaxytest.NewIndex(t)
	index.PublishInstalled(harness.Reference(t))
	galaxy.PublishRole("acme.motd", "1.0.0", galaxytest.Files{"tasks/main.yml": "- debug: {msg: Welcome}\n"})
	publish := func(version string) {
		galaxy.PublishCollection("acme.tools", version, nil, galaxytest.Files{"bindep.txt": "gcc [compile]\n"})
	}
	publish("1.0.0")
	python, err := filepath.EvalSymlinks(filepath.Join(harness.Reference(t), "bin/python3"))
	if err != nil {
		t.Fatal(err)
	}
	s.env = append(s.env, galaxy.Env()...)
	s.env = append(s.env, "PIP_INDEX_URL="+index.URL, "PIP_CONFIG_FILE="+os.DevNull, "PATH="+s.lab.Bin+":"+filepath.Dir(python)+":/usr/bin:/bin:"+harness.Reference(t)+"/bin")
	s.must("unset VOLANT_ANSIBLE_CORE")
	s.must("mkdir -p ~/.ansible/roles/acme.motd/meta && echo 'version: 0.9.0' > ~/.ansible/roles/acme.motd/meta/.galaxy_install_info")
	s.write("inventory", "[web]\nweb1 ansible_connection=local\n")
	s.write("site.yml", "- hosts: web\n  gather_facts: false\n  roles: [acme.motd]\n")
	s.vary(`environments/\S+|\d+ (other )?Python packages|^Python: .*|\(the .*\)|` + coreRelease)
	p := s.open("lock.md")
	p.until("volant lock --upgrade")
	publish("1.1.0")
	p.through("volant lock --check", 1)
	p.rest()
}
